import { defaultsOf, parseValue } from '../../base/config.ts'
import { clientMetricsKeys, parseMatch, type Selector } from '../../metadata/client-metrics.ts'
import { type ConfigsImage, RESOURCE, resourceOf } from '../../metadata/image.ts'
import { MapFollower, type MapIndex } from '../../metadata/map-follower.ts'

/** The metrics and the push interval for one client, merged from all subscriptions that match the client. */
export interface Wanted {
  /** Sorted prefixes of the wanted metric names. The single entry `*` means all metrics. */
  readonly metrics: readonly string[]
  readonly intervalMs: number
}

export type ClientTraits = Readonly<Record<Selector, string | undefined>>

interface Subscription extends Wanted {
  matches(client: ClientTraits): boolean
}

const ALL_METRICS = '*'
const DEFAULTS = defaultsOf(clientMetricsKeys)

type Values = ReadonlyMap<string, string>

/** The client metrics subscriptions, parsed from the cluster's dynamic configs and kept up to date as those change. */
class SubscriptionIndex implements MapIndex<Values> {
  readonly byKey = new Map<string, Subscription>()

  add(values: Values, key: string): void {
    if (resourceOf(key).type === RESOURCE.CLIENT_METRICS) this.byKey.set(key, subscriptionOf(values))
  }

  remove(_values: Values, key: string): void {
    this.byKey.delete(key)
  }
}

/**
 * Looks up the client metrics subscriptions in the cluster metadata. A subscription is parsed again only if it has
 * changed.
 */
export class Subscriptions {
  readonly #follower = new MapFollower<Values, SubscriptionIndex>(new SubscriptionIndex())

  existIn(configs: ConfigsImage): boolean {
    return this.#follower.indexOf(configs.resources).byKey.size > 0
  }

  wantedOf(configs: ConfigsImage, client: ClientTraits): Wanted {
    const all = [...this.#follower.indexOf(configs.resources).byKey.values()]
    const matching = all.filter((subscription) => subscription.matches(client))
    const metrics = new Set(matching.flatMap((subscription) => subscription.metrics))
    return {
      metrics: metrics.has(ALL_METRICS) ? [ALL_METRICS] : [...metrics].sort(),
      intervalMs: matching.reduce((least, { intervalMs }) => Math.min(least, intervalMs), DEFAULTS['interval.ms']),
    }
  }
}

export const isWanted = ({ metrics }: Wanted, name: string): boolean =>
  metrics.some((prefix) => prefix === ALL_METRICS || name.startsWith(prefix))

function subscriptionOf(values: Values): Subscription {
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

/**
 * Returns a function that tests a client against one entry of a subscription's `match` setting. If the entry has a
 * pattern that Apache Kafka accepts but Odradek does not support, no client matches.
 */
function testOf(match: string): (client: ClientTraits) => boolean {
  const parts = parseMatch(match)
  if (typeof parts === 'string') return () => false
  return ({ [parts.selector]: text }) => text !== undefined && parts.pattern.matches(text)
}
