// Real consumers note what their handlers get, and `trace` must agree wherever it states no doubt. A seed chooses the
// steps, but not the timing.
import { DOCTOR_CLIENT_ID } from '../../../src/clients/identity.ts'
import type { GroupState } from '../../../src/journal/record-history.ts'
import { type TracedRecord, trace } from '../../../src/tools/console/trace/trace.ts'
import { eventually, until } from '../../until.ts'
import { asClient, NOISE } from '../flood.ts'
import { calmKafkajs, type Service, TOPIC } from './consumers.ts'
import { Run } from './run.ts'
import { FAILURES, USUAL } from './steps.ts'

const STEPS = 6
/** A record that the broker has sent reaches the notes within this time. */
const UNDER_WAY_MS = 10_000
/** How often each step was taken, and each state compared. */
export const counts: Record<string, number> = {}
const tally = (name: string) => {
  counts[name] = (counts[name] ?? 0) + 1
}

const valueIn = ({ value }: TracedRecord): string => Buffer.from(value!.base64, 'base64').toString()

/** @param wasHandled as of before the trace. What the trace affirms may have happened during it. */
function agrees({ state, note }: GroupState, value: string, service: Service, wasHandled: boolean): boolean {
  if (state === 'committed') return service.handled.has(value)
  // kcat does not tell what it had fetched ahead when it ended.
  if (state === 'received')
    return (
      service.handled.has(value) ||
      service.arrived.has(value) ||
      (service.library === 'kcat' && /has gone/.test(note ?? ''))
    )
  return !wasHandled || (state === 'waiting' && /set back/.test(note ?? ''))
}

/** Returns what a trace of all records says wrongly. */
async function untruthsOf({ cluster, services, isHealthy }: Run): Promise<string[]> {
  const before = services.map(({ handled }) => new Set(handled))
  const search = () =>
    asClient(cluster, DOCTOR_CLIENT_ID, (client) => trace(client, { text: '<record' }, { topics: [TOPIC] }))
  const { records, unknown } = await eventually(search, () => true)
  for (const { state, isUncertain } of records.flatMap(({ groups }) => groups)) tally(isUncertain ? 'uncertain' : state)
  const ofRecord = (record: TracedRecord): string[] => {
    const value = valueIn(record)
    const ofGroups = services.flatMap((service, at) => {
      const found = record.groups.find(({ groupId }) => groupId === service.groupId)
      const isRight =
        found === undefined || found.isUncertain ? !isHealthy : agrees(found, value, service, before[at]!.has(value))
      return isRight ? [] : JSON.stringify(found ?? `${service.groupId} is missing`)
    })
    const ofReaders = record.readers
      .filter((id) => services.some(({ clientId }) => clientId === id))
      .map((id) => `${id} without a group`)
    return [...ofGroups, ...ofReaders].map((text) => `${TOPIC}-${record.partition} at ${record.offset}: ${text}`)
  }
  const startMs = performance.now()
  await until(() => records.flatMap(ofRecord).length === 0 || performance.now() - startMs > UNDER_WAY_MS)
  return [...records.flatMap(ofRecord), ...(isHealthy ? unknown : [])]
}

/** Returns the first untruths, with the steps and events before them. */
async function play(run: Run): Promise<string[]> {
  const { random, isHealthy, services, cluster } = run
  const taken: string[] = []
  const attempt = (name: string, step: Promise<unknown>) =>
    step.then(
      () => tally(name),
      (error) => (isHealthy ? Promise.reject(error) : tally('steps cut short by a failure')),
    )
  await run.settle()
  for (let at = 0; at < STEPS; at++) {
    const [name, step] = random.pick(Object.entries(isHealthy || at % 2 === 1 ? USUAL : FAILURES))
    const service = random.pick(services)
    taken.push(`${name} (${service.groupId}, ${service.library})`)
    await attempt(name, step(run, service))
    await run.settle()
    await attempt('write', run.write())
    await run.settle()
    const untruths = await untruthsOf(run)
    if (untruths.length === 0) continue
    const events = (await cluster.activity.events()).filter(({ text }) => !text.includes(NOISE))
    return [...untruths, ...taken, ...events.map(({ atMs, nodeId, text }) => `${atMs % 1e6} ${nodeId} ${text}`)]
  }
  return []
}

/** Runs `jobs` seeds side by side, since a run mostly waits. `tell` gets no lines for a seed that passes. */
export async function playSeeds(
  seeds: readonly number[],
  jobs: number,
  tell: (seed: number, lines: string[]) => void,
): Promise<void> {
  const waiting = seeds.values()
  const work = async () => {
    for (const seed of waiting) {
      const run = new Run(seed)
      tell(
        seed,
        await run
          .start()
          .then(() => play(run))
          .catch((error) => [error.stack])
          .finally(() => run.stop()),
      )
    }
  }
  const restore = calmKafkajs()
  await Promise.all(Array.from({ length: jobs }, work)).finally(restore)
}
