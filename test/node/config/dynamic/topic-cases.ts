import { API_KEY } from '../../../../protocol/api/index.ts'
import { Codec, compress } from '../../../../protocol/compression/index.ts'
import { inflateRecords } from '../../../../protocol/records/record.ts'
import type { Config } from '../../../scenarios/cluster.ts'
import type { Case, Cases, Probe } from './probe.ts'

export const TWO_BROKERS = { brokers: 2, controllers: 1 }
export const COMPACTED = { 'cleanup.policy': 'compact', 'segment.ms': '100' }
const HEADER_BYTES = 61
const SQUARES = Array.from({ length: 5000 }, (_, index) => index ** 2).join()

/** Writes a key twice, closes the segment, and returns whether the cleaner removes the first record. */
export async function isCompacted(p: Probe): Promise<boolean> {
  await p.write({ records: Array(2).fill({ timestamp: p.nowMs, key: Buffer.from('a'), value: Buffer.from('v') }) })
  await p.c.run(1100)
  await p.write({ key: 'b' })
  await p.c.run(3000)
  return (await p.batches())[0]!.recordCount === 1
}

const rolls = (write: (p: Probe) => Promise<unknown>): Pick<Case, 'effect' | 'observe'> => ({
  effect: [false, true],
  observe: (p) => write(p).then(() => p.files('.log').length > 1),
})

/** Writes two records whose timestamps are this far apart. */
const apart = (ageMs: number) => (p: Probe) => p.write({ ageMs }).then(() => p.write())

const expires: Pick<Case, 'effect' | 'observe' | 'topic'> = {
  topic: { configs: { 'internal.segment.bytes': '100' } },
  effect: [false, true],
  observe: (p) => p.writeMany(3).then(() => p.within(3000, () => p.log.logStartOffset > 0)),
}

const refuses = (error: string, write: Parameters<Probe['write']>[0]): Pick<Case, 'effect' | 'observe'> => ({
  effect: ['NONE', error],
  observe: (p) => p.write(write),
})

const level = (type: string, codec: Codec, value: number): Case => ({
  value: String(value),
  topic: { configs: { 'compression.type': type } },
  effect: [false, true],
  async observe(p) {
    await p.write({ value: SQUARES })
    const [batch] = await p.batches()
    return batch!.sizeInBytes === HEADER_BYTES + compress(codec, inflateRecords(batch!), { level: value }).length
  },
})

const isFlushed: Pick<Case, 'effect' | 'observe'> = {
  effect: [false, true],
  observe: (p) => p.write().then(() => p.within(1500, () => p.log.recoveryPoint > 0)),
}

/** Shows whether a new replica is copied slowly. */
export const throttled = (value: string, config: Config, configs: Config = {}): Case => ({
  value,
  cluster: { ...TWO_BROKERS, config: { 'replica.fetch.max.bytes': '50000', ...config } },
  topic: { configs },
  effect: [false, true],
  async observe(p) {
    await p.writeMany(6, { value: Buffer.alloc(40_000) })
    await p.reassign([1, 2])
    const isCopied = await p.within(3000, () => p.c.partition(p.name).isr.includes(2))
    await p.reassign([1])
    return !isCopied
  },
})

export const topicCases: Cases = {
  'cleanup.policy': { value: 'compact', ...refuses('INVALID_RECORD', {}) },
  'compression.gzip.level': level('gzip', Codec.GZIP, 1),
  'compression.zstd.level': level('zstd', Codec.ZSTD, -5),
  'compression.type': {
    value: 'gzip',
    effect: [Codec.NONE, Codec.GZIP],
    observe: (p) => p.write().then(async () => (await p.batches())[0]!.codec),
  },
  'delete.retention.ms': {
    value: '100',
    topic: { configs: { ...COMPACTED, 'min.cleanable.dirty.ratio': '0' } },
    effect: [true, false],
    async observe(p) {
      await p.write({ key: 'gone', value: null })
      for (const key of ['a', 'b', 'c']) await p.c.run(1100).then(() => p.write({ key }))
      await p.c.run(1100)
      return (await p.keys()).includes('gone')
    },
  },
  'file.delete.delay.ms': {
    value: '100',
    topic: { configs: { ...expires.topic!.configs, 'retention.bytes': '1' } },
    effect: [true, false],
    observe: (p) =>
      expires.observe(p).then(async () => !(await p.within(2000, () => p.files('.deleted').length === 0))),
  },
  'flush.messages': { value: '1', ...isFlushed },
  'flush.ms': {
    value: '100',
    cluster: { config: { 'log.flush.scheduler.interval.ms': '500', 'log.flush.interval.ms': '1000000' } },
    ...isFlushed,
  },
  'follower.replication.throttled.replicas': throttled('*', { 'follower.replication.throttled.rate': '1000' }),
  'leader.replication.throttled.replicas': throttled('0:1', { 'leader.replication.throttled.rate': '1000' }),
  'index.interval.bytes': {
    value: '1',
    topic: { configs: { 'segment.index.bytes': '24' } },
    ...rolls((p) => p.writeMany(6)),
  },
  'segment.index.bytes': {
    value: '24',
    topic: { configs: { 'index.interval.bytes': '1' } },
    ...rolls((p) => p.writeMany(6)),
  },
  'internal.segment.bytes': { value: '100', ...rolls((p) => p.writeMany(2)) },
  'segment.bytes': { value: '1048576', ...rolls((p) => p.writeMany(2, { value: Buffer.alloc(600_000) })) },
  'segment.ms': { value: '1000', ...rolls(apart(2000)) },
  'segment.jitter.ms': {
    value: '500000000',
    topic: { configs: { 'segment.ms': '500000000' } },
    ...rolls(apart(499_999_000)),
  },
  'max.compaction.lag.ms': {
    value: '1000',
    topic: { configs: { 'cleanup.policy': 'compact' } },
    effect: [false, true],
    observe: isCompacted,
  },
  'min.cleanable.dirty.ratio': {
    value: '1',
    topic: { configs: COMPACTED },
    effect: [true, false],
    observe: isCompacted,
  },
  'min.compaction.lag.ms': {
    value: '60000',
    topic: { configs: COMPACTED },
    effect: [true, false],
    observe: isCompacted,
  },
  'max.message.bytes': { value: '5000', ...refuses('MESSAGE_TOO_LARGE', { value: Buffer.alloc(6000) }) },
  'max.decompressed.message.bytes': {
    value: '5000',
    ...refuses('INVALID_RECORD', { value: Buffer.alloc(6000), codec: Codec.GZIP }),
  },
  'message.timestamp.after.max.ms': { value: '1000', ...refuses('INVALID_TIMESTAMP', { ageMs: -60_000 }) },
  'message.timestamp.before.max.ms': { value: '1000', ...refuses('INVALID_TIMESTAMP', { ageMs: 60_000 }) },
  'message.timestamp.type': {
    value: 'LogAppendTime',
    effect: [true, false],
    observe: (p) =>
      p.write({ ageMs: 60_000 }).then(async () => (await p.batches())[0]!.maxTimestamp < p.nowMs - 30_000),
  },
  preallocate: {
    value: 'true',
    topic: { configs: { 'segment.bytes': '1048576', 'segment.ms': '1000' } },
    effect: [false, true],
    observe: (p) => apart(2000)(p).then(() => p.c.node(1).disk.stat(p.files('.log').at(-1)!)!.size === 1048576),
  },
  'retention.bytes': { value: '1', ...expires },
  'retention.ms': { value: '500', ...expires },
  'min.insync.replicas': {
    value: '2',
    cluster: TWO_BROKERS,
    topic: { replicas: [[1, 2]] },
    // With eligible leader replicas, a node cannot have a value of its own.
    prepare: (c) =>
      c.ask(1, API_KEY.UPDATE_FEATURES, {
        featureUpdates: [{ feature: 'eligible.leader.replicas.version', maxVersionLevel: 0, upgradeType: 2 }],
      }),
    effect: ['NONE', 'NOT_ENOUGH_REPLICAS'],
    async observe(p) {
      await p.c.stop(2)
      await p.c.metadataApplied()
      const answer = await p.write()
      await p.c.boot(2)
      return answer
    },
  },
  'unclean.leader.election.enable': {
    value: 'true',
    cluster: { ...TWO_BROKERS, config: { 'unclean.leader.election.interval.ms': '1000' } },
    topic: { replicas: [[1, 2]] },
    effect: [false, true],
    async observe(p) {
      for (const id of [2, 1]) await p.c.stop(id)
      await p.c.boot(2)
      const isElected = await p.within(8000, () => p.c.partition(p.name).leader === 2)
      await p.c.boot(1)
      return isElected
    },
  },
}
