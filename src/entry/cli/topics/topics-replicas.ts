import type { Client } from '../../../tools/client/client.ts'
import { type ReplicationState, replicationStates } from '../../../tools/client/replication-state.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { partitionKey } from '../../../tools/client/topic-partitions.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { table } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { chosenPartitions, partitionNames } from './topic-names.ts'

const LOOK_AGAIN_MS = 250
/** A broker that hangs holds up each look for this long, until the controller has fenced it. */
const ANSWER_WITHIN_MS = 5000
const HEADER = ['PARTITION', 'LEADER', 'EPOCH', 'ISR', 'MIN-ISR', 'HIGH-WATERMARK', 'LOG-ENDS']

export const replicasOptions = (yargs: ClusterArgv) =>
  partitionNames(yargs)
    .option('watch', { alias: 'w', type: 'boolean', default: false, describe: 'print each change, until Ctrl+C' })
    .option('json', { type: 'boolean', default: false, describe: 'print a line of JSON for each partition' })

type ReplicasArguments = ArgumentsOf<typeof replicasOptions>

/** Implements `odradek topics replicas`. */
export function showReplicas(args: ReplicasArguments): Promise<void> {
  const { timeoutMs = ANSWER_WITHIN_MS } = args.bootstrapServer
  return withClient({ ...args.bootstrapServer, timeoutMs }, (client) => printStates(client, args))
}

async function printStates(client: Client, args: ReplicasArguments): Promise<void> {
  const { watch, json } = args
  const partitions = await chosenPartitions(client, args)
  const names = [...new Set(partitions.map(({ topic }) => topic))]
  const keys = new Set(partitions.map(partitionKey))
  let printed: Set<string> | undefined
  for (;;) {
    const all = await retrying(client, () => replicationStates(client, names), watch ? { forMs: Infinity } : {})
    const states = all.filter((state) => keys.has(partitionKey(state)))
    const texts = states.map((state) => JSON.stringify(state))
    const [header, ...lines] = json ? ['', ...texts.map((text) => `${text}\n`)] : tableLines(states, watch)
    process.stdout.write((printed ? '' : header) + lines.filter((_, at) => !printed?.has(texts[at]!)).join(''))
    if (!watch) return
    printed = new Set(texts)
    await client.pause(LOOK_AGAIN_MS)
  }
}

function tableLines(states: readonly ReplicationState[], hasTime: boolean): string[] {
  const time = hasTime ? [new Date().toTimeString().slice(0, 'hh:mm:ss'.length)] : []
  const rows = states.map((state) => [...time, ...cellsOf(state)])
  return table(hasTime ? ['TIME', ...HEADER] : HEADER, rows).split(/(?<=\n)/)
}

function cellsOf(state: ReplicationState): (string | number)[] {
  const { leader, leaderEpoch, isr, minInsyncReplicas, highWatermark, replicas } = state
  const ends = replicas.map(({ nodeId, logEnd, lag }) => `${nodeId}:${logEnd ?? '?'}${lag ? ` (lag ${lag})` : ''}`)
  // The columns keep their places while the ISR shrinks and grows.
  const isrWidth = replicas.map(({ nodeId }) => nodeId).join().length
  return [
    partitionKey(state),
    leader ?? 'none',
    leaderEpoch,
    (isr.join() || '-').padEnd(isrWidth),
    minInsyncReplicas ?? '?',
    highWatermark ?? (leader === null ? '-' : '?'),
    ends.join('  '),
  ]
}
