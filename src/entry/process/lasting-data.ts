import { ConfigError, resolveConfig } from '../../node/config/config.ts'
import type { StartOptions } from '../../node/config/options.ts'
import { PROFILE_KEY } from '../../node/config/profiles.ts'

/** Refuses a production node whose data would be removed at exit. A program that owns the node has asked for that. */
export function requireDataDir(options: StartOptions & { readonly owned?: boolean }): void {
  if (options.owned || options.dataDir !== undefined) return
  const { values, given } = resolveConfig(options)
  if (values[PROFILE_KEY] === 'production' && !given.has('log.dirs') && !given.has('log.dir'))
    throw new ConfigError(
      'This node has the production profile, but no directory for its data, which would be lost at exit: ' +
        'name one with --data-dir or log.dirs.',
    )
}
