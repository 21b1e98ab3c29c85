import { ProtocolError } from '../../../protocol/errors.ts'
import { defaultsOf, parseValue } from '../../base/config.ts'
import { compilePattern } from '../../base/pattern.ts'
import { clientMetricsKeys, type Selector, splitMatch } from '../../metadata/client-metrics.ts'
import { type ConfigsImage, RESOURCE, resourceOf } from '../../metadata/image.ts'

/** What the subscriptions that match a client ask of it together. */
export interface Wanted {
  /** Prefixes of metric names, sorted; only `*` for all metrics. */
  readonly metrics: readonly string[]
  readonly intervalMs: number
}

export type ClientTraits = Readonly<Record<Selector, string | undefined>>

interface Subscription extends Wanted {
  matches(client: ClientTraits): boolean
}

const ALL_METRICS = '*'
const DEFAULTS = defaultsOf(clientMetricsKeys)
const parsed = new WeakMap<ConfigsImage, readonly Subscription[]>()

export const hasSubscriptions = (configs: ConfigsImage): boolean => subscriptionsIn(configs).length > 0

export function wantedOf(configs: ConfigsImage, client: ClientTraits): Wanted {
  const matching = subscriptionsIn(configs).filter((subscription) => subscription.matches(client))
  const metrics = new Set(matching.flatMap((subscription) => subscription.metrics))
  return {
    metrics: metrics.has(ALL_METRICS) ? [ALL_METRICS] : [...metrics].sort(),
    intervalMs: matching.reduce((least, { intervalMs }) => Math.min(least, intervalMs), DEFAULTS['interval.ms']),
  }
}

export const isWanted = ({ metrics }: Wanted, name: string): boolean =>
  metrics.some((prefix) => prefix === ALL_METRICS || name.startsWith(prefix))

function subscriptionsIn(configs: ConfigsImage): readonly Subscription[] {
  const subscriptions =
    parsed.get(configs) ??
    [...configs.resources].flatMap(([key, values]) =>
      resourceOf(key).type === RESOURCE.CLIENT_METRICS ? subscriptionOf(values) : [],
    )
  parsed.set(configs, subscriptions)
  return subscriptions
}

function subscriptionOf(values: ReadonlyMap<string, string>): Subscription {
  function get<Key extends keyof typeof DEFAULTS>(key: Key): (typeof DEFAULTS)[Key] {
    const value = values.has(key) ? parseValue(clientMetricsKeys, key, values.get(key)!) : undefined
    return value?.ok ? (value.value as (typeof DEFAULTS)[Key]) : DEFAULTS[key]
  }
  let tests: readonly ((client: ClientTraits) => boolean)[] | undefined
  return {
    metrics: get('metrics'),
    intervalMs: get('interval.ms'),
    matches(client) {
      tests ??= get('match').map(testOf)
      return tests.every((test) => test(client))
    },
  }
}

/** A pattern that only a controller of Apache Kafka accepts matches no client. */
function testOf(match: string): (client: ClientTraits) => boolean {
  const parts = splitMatch(match)
  if (parts === undefined) return () => false
  const test = compile(parts.expression)
  return ({ [parts.selector]: text }) => text !== undefined && test(text)
}

/** RE2 needs linear time whatever a client calls itself, but has no lookaround, which Apache Kafka allows here. */
function compile(expression: string): (text: string) => boolean {
  try {
    return compilePattern(expression)
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    const whole = new RegExp(`^(?:${expression})$`)
    return (text) => whole.test(text)
  }
}
