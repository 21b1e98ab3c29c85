// Kafka has no API for diagnostics or for the commands of a scrub, so tools ask with DescribeConfigs for a special broker
// config key. Odradek responds with JSON, split across the values of several config entries. Apache Kafka responds with
// no entries. docs/adr/0039-protocol-extensions.md lists the requests.

import type { JournalPage } from './journal.ts'
import type {
  DamageEvidence,
  Evidence,
  NodeEvidence,
  ObservedClient,
  ObservedGroupEvent,
  ObservedRequests,
  SilentVoter,
  Trends,
} from './observations.ts'
import type { LedTieredPartition, StoreEvidence } from './store-observations.ts'

/** Maps each request to the type of its answer. */
export interface Observations {
  readonly clients: readonly ObservedClient[]
  /** Takes a client id. */
  readonly requests: readonly ObservedRequests[]
  /** Takes a group id. */
  readonly events: readonly ObservedGroupEvent[]
  /** Takes nothing at first, and then `JOURNAL_ID/REVISION` of the last page. */
  readonly journal: JournalPage
  readonly evidence: Evidence
  readonly node: NodeEvidence
  /**
   * The damage of the node itself. If the argument lists voters, such as `4,5`, the node asks these instead: clients
   * cannot reach a node that is only a controller, or that waits for its quorum.
   */
  readonly damage: readonly (DamageEvidence | SilentVoter)[]
  /** Starts a round of the scrubber, and then answers as `damage` does. */
  readonly scrub: Observations['damage']
  /** Takes brokers such as `2,3`, and returns those that this broker cannot reach. */
  readonly reach: readonly { readonly nodeId: number; readonly failure: string }[]
  /** Takes a topic, or nothing for all topics. */
  readonly trends: Trends
  readonly tiering: readonly LedTieredPartition[]
  /** The answer is null from a broker without a store. */
  readonly store: StoreEvidence | null
  /** Takes the JSON of a `StoreTask`, starts that task, and then answers as `store` does. */
  readonly storeTask: Observations['store']
}

/** The questions that controllers answer too. */
export type DamageQuestion = 'damage' | 'scrub'

export const observationKey = (question: keyof Observations, about = ''): string =>
  `odradek.observations.${question}:${about}`

/**
 * Diagnostic data is sent as DescribeConfigs values, split into strings of this length. The text is ASCII, so each
 * string stays below the protocol's limit of 32767 bytes.
 */
const VALUE_LENGTH = 32_000

/**
 * Serializes diagnostic data as JSON, and splits the text into strings that each fit in one DescribeConfigs entry. The
 * JSON contains only ASCII, so that no split falls inside a character.
 */
export function observationValues(answer: unknown): string[] {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  const json = JSON.stringify(answer).replace(/[\u0080-\uffff]/g, escaped)
  return Array.from({ length: Math.ceil(json.length / VALUE_LENGTH) }, (_, index) =>
    json.slice(index * VALUE_LENGTH, (index + 1) * VALUE_LENGTH),
  )
}

/** Parses the answer to `key` from the entries of a DescribeConfigs response. Returns undefined if there is none. */
export function observationIn<Question extends keyof Observations>(
  configs: readonly { readonly name: string; readonly value: string | null }[],
  key: string,
): Observations[Question] | undefined {
  // Some brokers ignore the keys in the request, and return all configs.
  const json = configs.flatMap(({ name, value }) => (name === key ? value : [])).join('')
  return json === '' ? undefined : JSON.parse(json)
}
