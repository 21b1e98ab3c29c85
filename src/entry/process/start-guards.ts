import { createSystem } from '../../base/system/create-system.ts'
import { ConfigError, resolveConfig } from '../../node/config/config.ts'
import type { NodeSetup, StartOptions } from '../../node/config/options.ts'
import { PROFILE_KEY } from '../../node/config/profiles.ts'
import { securedListeners } from '../../node/config/restrictions.ts'
import { refuseUnformatted } from '../../node/storage/first-start.ts'
import { imageVolume } from '../docker/container/environment.ts'

/** Refuses what only a test may ask for. A program that owns the node is one. */
export function refuseTestSetUp(options: StartOptions & { readonly owned?: boolean }): void {
  if (options.owned) return
  const { values, given } = resolveConfig(options)
  const isProduction = values[PROFILE_KEY] === 'production'
  if (isProduction && options.dataDir === undefined && !given.has('log.dirs') && !given.has('log.dir'))
    throw new ConfigError(
      'This node has the production profile, but no directory for its data, which would be lost at exit: ' +
        'name one with --data-dir or log.dirs.',
    )
  const isSecured = securedListeners(values).length > 0
  const isAnonymousSuper = values['super.users']?.split(';').some((user) => user.trim() === 'User:ANONYMOUS')
  const keepsOut = values['authorizer.class.name'] === '' ? isSecured && isProduction : isSecured || !isAnonymousSuper
  if (keepsOut && values['odradek.controls.enable'] && !values['odradek.controls.token'])
    throw new ConfigError(
      'The test controls ignore logins and ACLs, so every program on this machine could read and change all topics: ' +
        'set odradek.controls.token, or leave the controls off.',
    )
}

/** A program that owns the node has chosen its directory, and the image formats by itself, as Apache's image does. */
export function refuseNewCluster({ owned }: { readonly owned?: boolean }, setup: NodeSetup): void {
  if (!owned && imageVolume() === undefined) refuseUnformatted(createSystem(), setup)
}
