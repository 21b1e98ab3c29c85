import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Client, check } from '../client/client.ts'
import { clusterInfo, reassignments } from '../client/cluster-info.ts'
import { copied } from '../controller/balance/plan.ts'
import { brokersOf, type ConfigChange, throttleOf, unthrottleOf } from '../controller/balance/throttle.ts'
import { byTopic, type Move } from '../controller/balance/view.ts'
import { progress } from './progress.ts'

const POLL_MS = 200
const BROKER_RESOURCE = 4

export interface RunOptions {
  /** Partitions to copy at the same time. */
  readonly maxMoves: number
  /** Bytes per second that each broker may send, and receive; undefined for no limit. */
  readonly throttle: number | undefined
}

/** `to` is null to cancel the reassignment of the partition. */
type Target = Pick<Move, 'topic' | 'index'> & { readonly to: readonly number[] | null }

/** Reassigns partitions, at most `maxMoves` at a time, waits until all have finished, and elects preferred leaders. */
export async function runMoves(client: Client, moves: readonly Move[], options: RunOptions): Promise<void> {
  const waiting = [...moves]
  const running = new Map<string, Move>()
  try {
    for (;;) {
      await removeFinished(client, running)
      const next = take(waiting, options.maxMoves - running.size)
      for (const move of next) running.set(nameOf(move), move)
      if (running.size === 0) break
      if (options.throttle !== undefined && next.length > 0)
        await alterConfigs(
          client,
          throttleOf([...running.values()], options.throttle, () => new Map()),
        )
      if (next.length > 0) await startMoves(client, next)
      progress(`${moves.length - waiting.length - running.size} of ${moves.length} partitions reassigned`)
      await client.pause(POLL_MS)
    }
  } finally {
    if (options.throttle !== undefined) await unthrottle(client, moves)
  }
  await electPreferred(client, moves)
  progress(`${moves.length} partitions reassigned`, { last: true })
}

/** Starts or cancels all reassignments at once, without waiting for them to finish. */
export async function startMoves(client: Client, targets: readonly Target[]): Promise<void> {
  const topics = [...byTopic(targets)].map(([name, ofTopic]) => ({
    name,
    partitions: ofTopic.map(({ index, to }) => ({ partitionIndex: index, replicas: to && [...to] })),
  }))
  const request = { timeoutMs: client.timeoutMs, topics }
  const { errorCode, errorMessage, responses } = await client.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, request)
  check(errorCode, 'Reassignment', errorMessage)
  for (const { name, partitions } of responses) {
    for (const partition of partitions)
      check(partition.errorCode, `Topic ${name}, partition ${partition.partitionIndex}`, partition.errorMessage)
  }
}

/** Removes the throttles of these moves from their topics, and from the brokers that are live. */
export async function unthrottle(client: Client, moves: readonly Move[]): Promise<void> {
  await alterConfigs(client, unthrottleOf(brokersOf(moves), [...byTopic(moves).keys()]))
}

/** Removes moves from `waiting` until `free` of them copy data; changes of the replica order do not count. */
function take(waiting: Move[], free: number): Move[] {
  let left = free
  const end = waiting.findIndex((move) => copied(move).length > 0 && left-- <= 0)
  return waiting.splice(0, end < 0 ? waiting.length : end)
}

async function removeFinished(client: Client, running: Map<string, Move>): Promise<void> {
  if (running.size === 0) return
  const left = new Set((await reassignments(client)).map(({ topic, partitionIndex }) => `${topic}-${partitionIndex}`))
  for (const name of running.keys()) if (!left.has(name)) running.delete(name)
}

async function electPreferred(client: Client, moves: readonly Move[]): Promise<void> {
  if (!client.serves(API_KEY.ELECT_LEADERS, 1)) return
  const topicPartitions = [...byTopic(moves)].map(([topic, ofTopic]) => ({
    topic,
    partitions: ofTopic.map(({ index }) => index),
  }))
  const request = { electionType: ELECTION_TYPE.PREFERRED, topicPartitions, timeoutMs: client.timeoutMs }
  const { errorCode } = await client.send(API_KEY.ELECT_LEADERS, request)
  check(errorCode, 'Election of preferred leaders')
}

/** Sends configs of a broker to that broker, as Kafka requires. Fenced brokers are left out: they need no throttle. */
async function alterConfigs(client: Client, changes: readonly ConfigChange[]): Promise<void> {
  const { brokers } = await clusterInfo(client)
  const live = new Set(brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => String(id)))
  await client.topics([])
  const ofBrokers = changes.filter(({ resourceType }) => resourceType === BROKER_RESOURCE)
  const others = changes.filter(({ resourceType }) => resourceType !== BROKER_RESOURCE)
  for (const change of ofBrokers) {
    if (!live.has(change.resourceName)) continue
    const broker = await client.broker(Number(change.resourceName))
    checkConfigs(await broker.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, requestOf([change])))
  }
  if (others.length > 0) checkConfigs(await client.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, requestOf(others)))
}

const requestOf = (changes: readonly ConfigChange[]) => ({
  resources: changes.map((change) => ({ ...change, configs: [...change.configs] })),
  validateOnly: false,
})

interface ConfigAnswer {
  readonly responses: readonly { errorCode: number; errorMessage: string | null; resourceName: string }[]
}

function checkConfigs({ responses }: ConfigAnswer): void {
  for (const { errorCode, errorMessage, resourceName } of responses) {
    // The topic may have been deleted during the moves.
    if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      check(errorCode, `Throttle of ${resourceName}`, errorMessage)
  }
}

const nameOf = ({ topic, index }: Pick<Move, 'topic' | 'index'>): string => `${topic}-${index}`
