import { setTimeout as sleep } from 'node:timers/promises'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { count, listed } from '../../base/words.ts'
import { DOCTOR_CLIENT_ID } from '../../clients/identity.ts'
import { partitionKey } from '../../tools/client/topic-partitions.ts'
import {
  hasTooFewVoters,
  judgeStop,
  type StopAnswer,
  type StopFacts,
  type StoppedPartition,
} from '../../tools/findings/ok-to-stop/judge.ts'
import { lookBeforeStop, UnknownNode, unseen } from '../../tools/findings/ok-to-stop/look.ts'
import { section, textOf } from '../../tools/findings/report-text.ts'
import { type ArgumentsOf, type ClusterArgv, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { EXIT_NOT_CHECKED, EXIT_WITH_FINDINGS } from './common/exit-codes.ts'
import { jsonOption } from './common/json.ts'
import { parseNodeId } from './common/node-id.ts'
import type { Bootstrap } from './common/options.ts'
import { progress } from './common/progress.ts'
import { parseDuration } from './common/times.ts'
import { withClient } from './common/with-client.ts'

const STEP_MS = 8000
const AGAIN_MS = 500
const DEFAULT_WAIT = '10m'
const MAX_LINES = 20

const stopOptions = (yargs: ClusterArgv) =>
  yargs
    .positional('ids', { type: 'string', array: true, demandOption: true, describe: 'node.id of each node to stop' })
    .option('wait', { type: 'string', describe: `wait for a yes, for ${DEFAULT_WAIT} or for a duration such as 1h` })
    .option('accept-unavoidable', {
      type: 'boolean',
      default: false,
      describe: 'accept that partitions stop which have too few replicas on other nodes',
    })
    .options(jsonOption)

export const okToStopCommand = command(
  'ok-to-stop <ids..>',
  'say whether the quorum and all partitions go on without these nodes; exits with 2 if not, and 3 if a check has failed',
  stopOptions,
  okToStop,
)

async function okToStop(args: ArgumentsOf<typeof stopOptions>): Promise<void> {
  const { bootstrapServer, wait, acceptUnavoidable, json } = args
  const nodes = [...new Set(args.ids.map(parseNodeId))]
  const endMs = performance.now() + (wait === undefined ? 0 : parseDuration('wait', wait || DEFAULT_WAIT))
  const ask = async () => judgeStop(await look(bootstrapServer, nodes), nodes, acceptUnavoidable)
  const isHopeless = (one: StopAnswer) => hasTooFewVoters(one) || (one.unavoidable.length > 0 && !acceptUnavoidable)
  let answer = await ask()
  while (!answer.ok && !isHopeless(answer) && performance.now() < endMs) {
    progress(`waiting: ${[...stopLines(answer), ...answer.unchecked][0]}`)
    await sleep(AGAIN_MS)
    answer = await ask()
  }
  progress('')
  process.stdout.write(json ? `${JSON.stringify(answer)}\n` : answerText(answer, acceptUnavoidable))
  const wouldStop = stopLines(answer).length > 0 || isHopeless(answer)
  if (!answer.ok) process.exitCode = wouldStop ? EXIT_WITH_FINDINGS : EXIT_NOT_CHECKED
}

/** Each look has new connections, since an unanswered request blocks its connection. */
async function look(bootstrap: Bootstrap, nodes: readonly number[]): Promise<StopFacts> {
  const withinMs = Math.max(STEP_MS, bootstrap.timeoutMs ?? 0)
  try {
    return await withClient(bootstrap, (client) => lookBeforeStop(client, nodes, withinMs), DOCTOR_CLIENT_ID)
  } catch (error) {
    if (!(error instanceof ExpectedError) || error instanceof UnknownNode || error instanceof CommandError) throw error
    return unseen('The cluster', error)
  }
}

function answerText(answer: StopAnswer, isAccepted: boolean): string {
  const { ok, nodes, unavoidable, unchecked } = answer
  const choice = isAccepted ? 'accepted' : 'add replicas, or give --accept-unavoidable'
  return textOf([
    ...section('Would stop:', stopLines(answer)),
    ...section(`Would stop even with all replicas in sync (${choice}):`, partitionLines(unavoidable)),
    ...section('Not checked:', unchecked),
    `It is ${ok ? 'ok' : 'not ok'} to stop ${nodes.length > 1 ? 'nodes' : 'node'} ${nodes.join(', ')}.`,
  ])
}

const stopLines = (answer: StopAnswer): string[] => [
  ...quorumLines(answer),
  ...partitionLines(answer.partitions),
  ...fullDiskLines(answer),
]

const fullDiskLines = ({ fullDisks }: StopAnswer): string[] =>
  Array.from(
    Map.groupBy(fullDisks, ({ nodeId }) => nodeId),
    ([nodeId, partitions]) =>
      `Broker ${nodeId} could become the leader of ${listed(partitions.map(partitionKey))}, and would refuse writes, because its disk is full. Free space there first.`,
  )

function quorumLines(answer: StopAnswer): string[] {
  if (answer.quorum === null) return []
  const { voters, remaining, needed } = answer.quorum
  const missing = voters.filter((id) => !remaining.includes(id) && !answer.nodes.includes(id))
  const cause = hasTooFewVoters(answer)
    ? 'It has too few voters for this.'
    : `Down, behind or unable to vote: ${listed(missing)}.`
  return [
    `The metadata quorum needs ${needed} of the voters ${listed(voters)}, and would keep ${remaining.length}. ${cause}`,
  ]
}

function partitionLines(partitions: readonly StoppedPartition[]): string[] {
  const groups = Map.groupBy(partitions, ({ topic, remaining, needed }) => `${topic} ${remaining.length} ${needed}`)
  const lines = Array.from(groups.values(), (same) => {
    const { topic, remaining, needed } = same[0]!
    const effect =
      remaining.length === 0
        ? 'no leader'
        : `${count(remaining.length, 'in-sync replica')}, and acks=all needs ${needed}`
    const indexes = same.map(({ partition }) => partition).sort((one, other) => one - other)
    return `Topic ${topic}, ${same.length > 1 ? 'partitions' : 'partition'} ${listed(indexes)}: ${effect}.`
  })
  const rest = lines.splice(MAX_LINES)
  return rest.length > 0 ? [...lines, `Not shown: ${count(rest.length, 'more line')}. --json has them all.`] : lines
}
