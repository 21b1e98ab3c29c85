import { API_KEY } from '../../../../protocol/api/index.ts'
import { errorName } from '../../../../protocol/errors.ts'
import { RESOURCE } from '../../../../src/metadata/image.ts'
import type { Config } from '../../../scenarios/cluster.ts'
import type { Case, Cases, Probe } from './probe.ts'
import { TWO_BROKERS } from './topic-cases.ts'

const config = {
  'odradek.tiered.storage': '/store',
  'remote.log.manager.task.interval.ms': '200',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
}
const SMALL = { 'internal.segment.bytes': '1200' }
const TIERED = { ...SMALL, 'remote.storage.enable': 'true' }
const OFFLOADED = { ...TIERED, 'local.retention.bytes': '1' }
const KILOBYTE = { value: Buffer.alloc(1000) }

const uploads = (p: Probe): number =>
  [...p.c.world.bucket.objects.keys()].filter((key) => key.startsWith(`${p.name}-0-`) && key.endsWith('.log')).length

const isUploaded = (p: Probe) => p.writeMany(4, KILOBYTE).then(() => p.within(5000, () => uploads(p) === 3))
const isOffloaded = (p: Probe) =>
  p.writeMany(4, KILOBYTE).then(() => p.within(5000, () => p.files('.log').length === 1))

const tiered = (value: string, configs: Config, effect: Case['effect'], observe: Case['observe']): Case => ({
  value,
  cluster: { config },
  topic: { configs },
  effect,
  observe,
})

/** Offloads the topic, and sends a request while each read of the store takes two seconds. */
async function withSlowStore<T>(p: Probe, ask: () => Promise<T>): Promise<T> {
  await isOffloaded(p)
  const { bucket } = p.c.world
  bucket.faults = (operation, key) => (operation !== 'put' && key.startsWith(p.name) ? { delayMs: 2000 } : undefined)
  const answer = await ask()
  bucket.faults = () => undefined
  return answer
}

async function fetchedBytes(p: Probe, fetchOffset: number): Promise<number> {
  const topics = [{ topic: p.name, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
  const body = { maxWaitMs: 100, minBytes: 1, topics, forgottenTopicsData: [] }
  return (await p.c.ask(1, API_KEY.FETCH, body, { version: 12 })).responses[0]!.partitions[0]!.records?.length ?? 0
}

export const tieredTopicCases: Cases = {
  'remote.storage.enable': tiered(
    'true',
    { ...SMALL, 'remote.log.delete.on.disable': 'true' },
    [false, true],
    isUploaded,
  ),
  'remote.log.copy.disable': tiered('true', TIERED, [true, false], isUploaded),
  'remote.log.delete.on.disable': tiered('true', TIERED, [3, 0], async (p) => {
    await isUploaded(p)
    await p.c.configure(RESOURCE.TOPIC, p.name, { 'remote.storage.enable': 'false' })
    await p.within(5000, () => uploads(p) === 0)
    return uploads(p)
  }),
  'local.retention.bytes': tiered('1', TIERED, [false, true], isOffloaded),
  'local.retention.ms': tiered('100', { ...TIERED, 'segment.ms': '1000000' }, [false, true], async (p) => {
    await p.writeMany(2, KILOBYTE)
    return p.within(5000, () => p.log.localLogStartOffset > 0)
  }),
  'remote.copy.lag.ms': tiered('60000', TIERED, [true, false], isUploaded),
  'remote.copy.lag.bytes': tiered('1', { ...TIERED, 'remote.copy.lag.ms': '60000' }, [false, true], isUploaded),
}

export const tieredBrokerCases: Cases = {
  'remote.log.manager.copy.max.bytes.per.second': tiered('100', TIERED, [true, false], isUploaded),
  'remote.log.manager.fetch.max.bytes.per.second': tiered('100', OFFLOADED, [true, false], async (p) => {
    await isOffloaded(p)
    await fetchedBytes(p, 0)
    return (await fetchedBytes(p, 1)) > 0
  }),
  'remote.fetch.max.wait.ms': tiered('20000', OFFLOADED, [false, true], (p) =>
    withSlowStore(p, async () => (await fetchedBytes(p, 0)) > 0),
  ),
  'remote.list.offsets.request.timeout.ms': tiered('500', OFFLOADED, ['NONE', 'REQUEST_TIMED_OUT'], (p) =>
    withSlowStore(p, async () => {
      const topics = [{ name: p.name, partitions: [{ partitionIndex: 0, timestamp: 1n }] }]
      const answer = await p.c.ask(1, API_KEY.LIST_OFFSETS, { replicaId: -1, topics }, { version: 7 })
      return errorName(answer.topics[0]!.partitions[0]!.errorCode)
    }),
  ),
  'follower.fetch.last.tiered.offset.enable': {
    ...tiered('true', { ...TIERED, 'local.retention.bytes': '2500' }, [false, true], async (p) => {
      await p.writeMany(4, KILOBYTE)
      await p.c.until(() => uploads(p) === 3 && p.log.localLogStartOffset > 0, 'the uploads')
      await p.c.run(1000)
      await p.reassign([1, 2])
      await p.c.until(() => p.c.partition(p.name).isr.includes(2), 'the copy')
      return p.c.replica(2, p.name).log.localLogStartOffset > p.log.localLogStartOffset
    }),
    cluster: { ...TWO_BROKERS, config },
  },
}
