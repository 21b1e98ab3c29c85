// Everything that a seed switches on or sizes. A run with only some traits finds faults that all of them together hide.
import { Codec } from '../../protocol/compression/codec.ts'
import type { WorkLimits } from '../../src/base/work-limits.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'

const HALF = [false, true]
const MOSTLY = [false, true, true]
const USUAL = undefined
export const LOWEST_LIMIT = 2000

/** A seed picks one value of each row. The first one is that of a world without traits, which scenario tests use. */
const TRAITS = {
  machines: {
    /** One in this many readings of the clock finds that work has taken time. */
    workOdds: [0, 4, 12, 40],
    /** Creating or renaming the folder of a log blocks for up to this long, if work takes time at all. */
    folderMs: [0, 20, 150],
    /** One in this many syncs and reads stalls, while faults are injected. */
    stallOdds: [0, 0, 15, 100],
    /** Half of the syncs and reads take effect at their start, and not at their end. */
    actsEarly: MOSTLY,
    splitsInput: HALF,
  },
  limits: {
    segmentsPerCut: [USUAL, 1, 1],
    partitionsPerStep: [USUAL, 1, 1],
    tailBytes: [USUAL, USUAL, 0, 20_000],
    undoChanges: [USUAL, 0, 3],
    pacingUnitBytes: [USUAL, USUAL, 256, 2048],
  } satisfies Record<Exclude<keyof WorkLimits, 'threadWork' | 'maxSegmentBytes'>, unknown>,
  clients: {
    hasKafkajsVersions: MOSTLY,
    hasClassicGroup: MOSTLY,
    compresses: MOSTLY,
    hasLargeBatches: HALF,
    hasOddTimestamps: MOSTLY,
    closesAfterSending: HALF,
    deletesRecords: MOSTLY,
    movesReplicas: MOSTLY,
    addsPartitions: HALF,
    createsAgain: MOSTLY,
    electsOften: HALF,
  },
  /** The timeouts are short, so that many elections fit into a simulated minute. A kind of run may override a key. */
  configs: {
    'log.dirs': ['/data', '/data,/more'],
    'broker.session.timeout.ms': [9000, 4000, 2000],
    'broker.heartbeat.interval.ms': [1000, 500, 300],
    'replica.lag.time.max.ms': [8000, 3000, 1500],
    'replica.fetch.backoff.ms': [500, 100],
    // With one batch in each fetch, a follower on a slow disk would never catch up.
    'replica.fetch.max.bytes': [USUAL, USUAL, USUAL, 2000, 600],
    'replica.fetch.response.max.bytes': [USUAL, USUAL, USUAL, 3000],
    'replica.high.watermark.checkpoint.interval.ms': [USUAL, USUAL, 500],
    'num.replica.fetchers': [1, 2],
    'max.incremental.fetch.session.cache.slots': [USUAL, USUAL, USUAL, USUAL, 2, 0],
    'metadata.log.max.record.bytes.between.snapshots': [USUAL, 3000, 10_000],
    'metadata.max.retention.ms': [USUAL, 5000],
    'metadata.max.idle.interval.ms': [500, 1000, 3000],
    'controller.quorum.fetch.max.bytes': [USUAL, 400, 1],
    'controller.quorum.fetch.snapshot.max.bytes': [USUAL, 700],
    'log.flush.interval.messages': [USUAL, USUAL, USUAL, 1, 1, 3],
    'log.flush.offset.checkpoint.interval.ms': [USUAL, 2000],
    'log.index.interval.bytes': [USUAL, USUAL, 200, 1],
    'log.roll.ms': [USUAL, USUAL, USUAL, 5000],
    'odradek.fast.failover.enable': [true, true, true, false],
  },
  faults: {
    /** A run begins with this fault, which is otherwise rare. */
    first: [USUAL, USUAL, 'failed writes', 'misdirected names', 'another program', USUAL] as const,
    /** Or it begins with a truncation that this interrupts. */
    endOfTruncation: [USUAL, USUAL, USUAL, USUAL, USUAL, USUAL, 'a crash', 'an election'] as const,
  },
  threads: {
    count: [0, 0, 0, 1, 2, 3],
    /** With the higher value, the smallest batches stay on the event loop. */
    leastWork: [1, 100],
    /** The broker's compression.type. With a codec, also the batches of transactions go to threads. */
    compression: ['producer', 'lz4', 'lz4', 'gzip'],
    /** One in this many checks is slow while faults are injected, and more of those in a transaction. */
    delayOdds: [100, 30, 8],
    /** One in this many checks ends its thread. */
    deathOdds: [0, 200, 30],
  },
  settings: {
    /** The lowest one is for the internal topics. The topics of the clients then have a limit of their own. */
    'message.max.bytes': [USUAL, LOWEST_LIMIT, 100_000, 8_000_000],
    'offsets.topic.compression.codec': [USUAL, USUAL, 1, 2, 3, 4],
    'share.coordinator.state.topic.compression.codec': [USUAL, USUAL, 1, 2, 3, 4],
    /** With a policy, a run with groups has one more, whose members change their protocol. */
    'group.consumer.migration.policy': [USUAL, 'bidirectional', 'Bidirectional', 'upgrade', 'DOWNGRADE', 'disabled'],
    /** The files allow unclean elections, and a dynamic value forbids them. */
    uncleanForbiddenFor: [USUAL, USUAL, USUAL, 'each node', 'all nodes', 'each node, but not for all'] as const,
    changesValues: HALF,
    movesBesideDeadReplicas: HALF,
  },
  replication: {
    throttledSide: [USUAL, USUAL, USUAL, 'leader', 'leader', 'follower'] as const,
    hasLibrdkafka: HALF,
  },
  backfill: {
    /** The idempotent and transactional producers date their records back by this much. */
    recordAgeMs: [0, 0, 2 * 86_400_000],
  },
}

type Table = typeof TRAITS
type Picked<Rows> = { readonly [Name in keyof Rows]: Rows[Name] extends readonly (infer Value)[] ? Value : never }
export type Traits = { readonly [Section in keyof Table]: Picked<Table[Section]> }

function choose(pick: (values: readonly unknown[], section: string) => unknown): Traits {
  const picked = (section: string, rows: Record<string, readonly unknown[]>) =>
    Object.fromEntries(Object.entries(rows).map(([name, values]) => [name, pick(values, section)]))
  return Object.fromEntries(Object.entries(TRAITS).map(([section, rows]) => [section, picked(section, rows)])) as Traits
}

export const NO_TRAITS: Traits = choose(([first]) => first)

const APART = ['threads', 'settings', 'replication', 'backfill']

/** @param apart draws the sections that only some runs have. A section without a generator is off. */
export const drawTraits = (random: SeededRandom, apart: Readonly<Record<string, SeededRandom>> = {}): Traits =>
  choose((values, section) =>
    APART.includes(section) ? (apart[section]?.pick(values) ?? values[0]) : random.pick(values),
  )

export const drawCodec = ({ traits }: { traits: Traits }, random: SeededRandom): Codec =>
  traits.clients.compresses ? random.pick(Object.values(Codec)) : Codec.NONE

export function flagsOf({ configs, settings, threads: { count, compression } }: Traits): Record<string, string> {
  const { uncleanForbiddenFor, changesValues: _, movesBesideDeadReplicas: __, ...keys } = settings
  const all = {
    ...configs,
    ...keys,
    ...(uncleanForbiddenFor && { 'unclean.leader.election.enable': true }),
    ...(count > 0 && { 'odradek.codec.threads': count, 'compression.type': compression }),
  }
  return Object.fromEntries(
    Object.entries(all).flatMap(([key, value]) => (value === USUAL ? [] : [[key, String(value)]])),
  )
}
