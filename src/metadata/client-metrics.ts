import { type ConfigTable, configTable, int, list, parseValue } from '../base/config.ts'
import { JavaPattern } from '../base/patterns/java-pattern.ts'

const INTERVAL_MS = { least: 100, most: 3_600_000 }
const SELECTORS = [
  'client_instance_id',
  'client_id',
  'client_software_name',
  'client_software_version',
  'client_source_address',
  'client_source_port',
] as const
/** A client property by which a client metrics subscription (KIP-714) can select the clients that must send metrics. */
export type Selector = (typeof SELECTORS)[number]

/** Configs of a client metrics subscription (KIP-714). */
export const clientMetricsKeys = configTable({
  'interval.ms': int({
    default: 300_000,
    update: 'cluster-wide',
    doc: 'Milliseconds between two reports of a client.',
  }),
  match: list({
    default: [],
    update: 'cluster-wide',
    doc: 'Clients that report metrics, as selector=regular expression; all clients if empty.',
  }),
  metrics: list({
    default: [],
    update: 'cluster-wide',
    doc: 'Prefixes of the names of the metrics to report.',
  }),
})

/**
 * Validates the name and the config keys of a client metrics subscription. Returns an error message, or undefined if
 * they are valid.
 */
export function problemOfSubscription(name: string, wanted: ReadonlyMap<string, string>): string | undefined {
  if (name === '') return 'A client metrics subscription needs a name.'
  const unknown = [...wanted.keys()].find((key) => !Object.hasOwn(clientMetricsKeys, key))
  if (unknown !== undefined) return `Unknown client metrics configuration: ${unknown}`
  const intervalMs = wanted.get('interval.ms')
  const parsed = intervalMs === undefined ? undefined : parseValue(clientMetricsKeys, 'interval.ms', intervalMs)
  if (!parsed?.ok) return undefined
  const isInside = Number(parsed.value) >= INTERVAL_MS.least && Number(parsed.value) <= INTERVAL_MS.most
  return isInside ? undefined : `interval.ms=${intervalMs}: expected ${INTERVAL_MS.least} to ${INTERVAL_MS.most}`
}

/**
 * Validates the config values of a client metrics subscription. Returns an error message, or undefined if the values
 * are valid.
 */
export function problemOfClientMetrics(overrides: ReadonlyMap<string, string>): string | undefined {
  for (const [name, raw] of overrides) {
    const parsed = parseValue(clientMetricsKeys as ConfigTable, name, raw)
    if (!parsed.ok) return parsed.error
    for (const match of name === 'match' ? (parsed.value as readonly string[]) : []) {
      const problem = parseMatch(match)
      if (typeof problem === 'string') return `match: ${match} is invalid: ${problem}`
    }
  }
  return undefined
}

/**
 * Parses one `selector=pattern` entry of a subscription's `match` config. Returns an error message if the entry is
 * invalid.
 */
export function parseMatch(match: string): { selector: Selector; pattern: JavaPattern } | string {
  const [, name = '', expression = ''] = /^([^=]*)=(.+)$/.exec(match) ?? []
  const selector = SELECTORS.find((known) => known === name.trim())
  if (!selector) return `expected selector=regular expression, where selector is one of ${SELECTORS.join(', ')}`
  try {
    return { selector, pattern: new JavaPattern(expression.trim()) }
  } catch (error) {
    if (error instanceof SyntaxError) return error.message
    throw error
  }
}
