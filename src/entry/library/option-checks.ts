import { nearestName } from '../../base/nearest-name.ts'
import { fromTemporal } from '../../base/temporal.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import type { Config } from './option-types.ts'

/** Throws a ConfigError for an unknown option, so that a misspelt option is not silently ignored. */
export function checkOptions(owner: string, options: object, known: readonly string[]): void {
  for (const name of Object.keys(options)) {
    if (known.includes(name)) continue
    const near = nearestName(known, name, Math.max(2, Math.floor(name.length / 3)))
    const hint = near === undefined ? `its options are ${known.join(', ')}` : `did you mean ${near}?`
    throw new ConfigError(`${owner} has no option ${name}: ${hint}`)
  }
}

/** Converts config values to strings. Throws a ConfigError for a value that is not a string, a number or a boolean. */
export function configTexts(owner: string, config: Config): Record<string, string> {
  const texts: Record<string, string> = {}
  for (const [key, given] of Object.entries(config)) {
    const value = key.endsWith('.ms') ? fromTemporal(key, 'duration', given) : given
    if (value === undefined) continue
    if (!['string', 'number', 'boolean'].includes(typeof value))
      throw new ConfigError(`${owner}: ${key} must be a string, a number or a boolean`)
    texts[key] = String(value)
  }
  return texts
}
