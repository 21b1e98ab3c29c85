import { execFileSync } from 'node:child_process'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../protocol/api/index.ts'
import { observationIn, observationKey } from '../protocol/observation-requests.ts'
import type { DamageEvidence } from '../protocol/observations.ts'
import { RESOURCE } from '../src/metadata/image.ts'
import { BINARY, residentMiB, runLoad, type StartedBroker, startBroker, withBroker } from './child.ts'
import { Connection } from './connection.ts'
import type { LoadOptions } from './load.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'
import { evictFromPageCache, IDLE_MS, Phases } from './phases.ts'
import { batchOf, createTopic, PRODUCE_VERSION, produceRequest, setConfig } from './workload.ts'

const GB = 1e9
const TOPIC = 'stored'
const INTERVAL_KEY = 'odradek.scrub.interval.ms'
/** Reads 1 GB at the pace at which the default of a week reads 1 TB. */
const INTERVAL_MS = (7 * 86_400_000) / 1000
const OFF = ['-c', `${INTERVAL_KEY}=0`]

/** Measures a producer beside a background round, and `odradek scrub` against `cat` at 1 and 10 GB. */
export const scrub = ({ perSecond, rounds }: Settings): Promise<object> =>
  withBroker(async (broker, dir) => {
    await createTopic(broker.address, TOPIC, 1)
    await fill(broker, GB)
    if (!evictFromPageCache(join(dir, `${TOPIC}-0`))) return { skipped: 'needs GNU dd' }
    const producer = await besideProducer(broker, perSecond, rounds)
    await broker.stop()
    const small = await restarted(dir, (again) => againstCat(again, dir, rounds))
    await restarted(dir, (again) => fill(again, 9 * GB))
    return { ...producer, '1 GB': small, '10 GB': await restarted(dir, (again) => againstCat(again, dir, rounds)) }
  }, OFF)

/** A new process has the memory peak of `work` alone. */
async function restarted<T>(dir: string, work: (broker: StartedBroker) => Promise<T>): Promise<T> {
  const broker = await startBroker(dir, OFF)
  return work(broker).finally(() => broker.stop())
}

function fill({ address }: StartedBroker, bytes: number): Promise<unknown> {
  const batch = batchOf(16 * 1024)
  return runLoad({
    address,
    request: produceRequest(TOPIC, 1, batch).toString('base64'),
    requests: Math.ceil(bytes / batch.length),
    warmUpRequests: 1,
    connections: 1,
    inFlight: 64,
    check: { apiKey: 0, version: PRODUCE_VERSION },
  } satisfies LoadOptions)
}

async function besideProducer(broker: StartedBroker, perSecond: number, rounds: number): Promise<object> {
  const setInterval = (ms: number) => setConfig(broker.address, RESOURCE.BROKER, '', INTERVAL_KEY, String(ms))
  const phases = await Phases.start(broker, perSecond)
  const paces: number[] = []
  const scrubbing = async () => {
    const before = await scrubbedBytes(broker)
    await sleep(IDLE_MS)
    paces.push(((await scrubbedBytes(broker)) - before) / IDLE_MS / 1000)
  }
  try {
    for (let i = 0; i < rounds; i++) {
      await phases.measure('idle', () => sleep(IDLE_MS))
      await setInterval(INTERVAL_MS)
      await phases.measure('scrubbing', scrubbing)
      await setInterval(0)
    }
    return { ...phases.summary(), paceMbPerSecond: round(median(paces), 1) }
  } finally {
    await phases.stop()
  }
}

async function scrubbedBytes({ address }: StartedBroker): Promise<number> {
  const connection = await Connection.open(address)
  const key = observationKey('damage')
  const resources = [{ resourceType: RESOURCE.BROKER, resourceName: '1', configurationKeys: [key] }]
  const { results } = await connection.call(API_KEY.DESCRIBE_CONFIGS, 1, { resources })
  connection.close()
  return (observationIn<'damage'>(results[0]!.configs, key)![0] as DamageEvidence).scrub.running?.bytes ?? 0
}

/** Both commands read from the disk, and their times include the start of the process. */
async function againstCat({ address, pid }: StartedBroker, dataDir: string, rounds: number): Promise<object> {
  const dir = join(dataDir, `${TOPIC}-0`)
  const files = readdirSync(dir).map((name) => join(dir, name))
  const bytes = files.reduce((sum, file) => sum + statSync(file).size, 0)
  const mbPerSecond = (command: string, args: readonly string[]): number => {
    evictFromPageCache(dir)
    const startMs = performance.now()
    execFileSync(command, args, { stdio: 'ignore' })
    return bytes / 1000 / (performance.now() - startMs)
  }
  const pairs = Array.from({ length: rounds }, () => ({
    cat: mbPerSecond('cat', files),
    scrub: mbPerSecond(process.execPath, [BINARY, 'scrub', '-b', address]),
  }))
  return {
    catMbPerSecond: pairs.map((pair) => round(pair.cat, 0)),
    scrubMbPerSecond: pairs.map((pair) => round(pair.scrub, 0)),
    ratio: round(median(pairs.map((pair) => pair.scrub / pair.cat)), 2),
    peakMiB: round(residentMiB(pid, { peak: true }), 0),
  }
}
