import type { DamageEvidence } from '../../../../protocol/observations.ts'
import { acceptLossCommand, type ClusterCommands, dumpLogCommand } from '../../../base/advice.ts'
import { NotOffered } from '../../client/client-error.ts'
import { NO_DAMAGE_REPORT, silenceOf } from '../../client/damage.ts'
import { observationsOf, ofOtherRelease } from '../../client/observations.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { uncheckedGapLines } from '../unchecked-gaps.ts'
import { count, duration, listed, offsetRange, sentence } from '../words.ts'
import { differingAuthorizers } from './authorizers.ts'
import { expiringCertificates } from './certificates.ts'
import { failingNames } from './names.ts'
import { mismatches, uncountedVoters } from './setup.ts'
import { sickNodes } from './sick-nodes.ts'
import { stoppedCleaning } from './stopped-cleaning.ts'

const MAX_EVIDENCE = 5
const MANUAL = 'See docs/recovery.md.'
const checkDisk = (commands: ClusterCommands, nodeId: number, until = 'the node restarts'): string =>
  `Check the disk of node ${nodeId}: "${commands.scrub()}" reads all its files. The finding ends when ${until}.`

/** Finds damaged logs, and what follows from damaged or lost disks. */
export async function damagedDisks(survey: Survey): Promise<Finding[]> {
  const nodes = await gather(survey)
  const { commands } = survey.client
  for (const line of nodes.flatMap(uncheckedGapLines)) survey.unchecked.sentences.add(line)
  const damage = nodes.flatMap((node) => [
    ...damagedLogs(node, survey),
    ...lostEnds(node, commands),
    ...differingReplicas(node, commands),
    ...repairedLogs(node, commands),
    ...damagedFiles(node, commands),
    ...stuckReplicas(node),
    ...setAsideRecords(node),
    ...damagedMetadata(node, commands),
    ...abstainingVoter(node),
    ...waitingPartitions(node, survey),
  ])
  return [
    ...damage,
    ...sickNodes(nodes),
    ...failingNames(nodes, survey.state.down.length > 0),
    ...expiringCertificates(nodes),
    ...mismatches(nodes, survey),
    ...differingAuthorizers(nodes),
    ...uncountedVoters(nodes, survey),
    ...(nodes[0] ? stoppedCleaning(nodes[0], commands) : []),
  ]
}

/** Asks each broker, and through one of them the voters that serve no clients. */
async function gather(survey: Survey): Promise<DamageEvidence[]> {
  const { client, reporting, state, unchecked } = survey
  const ask = async (via: number, voters?: readonly number[]) => {
    const answer = () =>
      observationsOf(client, via, 'damage', voters?.join()).catch((error: Error) => {
        throw error instanceof NotOffered ? new NotOffered(NO_DAMAGE_REPORT) : error
      })
    return (await survey.attempt(`Damage on node ${listed(voters ?? [via])}`, answer)) ?? []
  }
  const answers = (await Promise.all(reporting.map((id) => ask(id)))).flat()
  // A voter that seems down may be running, and waiting for a quorum.
  const mayRun = (id: number) => state.controllerId === null || !state.down.includes(id)
  const voters = state.voters.filter((id) => !state.answering.includes(id) && mayRun(id))
  if (voters.length > 0 && answers.length > 0) answers.push(...(await ask(answers[0]!.nodeId, voters)))
  return answers.flatMap((one) => {
    // Without a quorum, silent voters are expected, and `no-quorum` reports them.
    if ('failure' in one && state.controllerId === null) return []
    const error = 'failure' in one ? silenceOf(one) : ofOtherRelease(one.nodeId, one)
    if (error === undefined) return one as DamageEvidence
    unchecked.add(`Damage on node ${one.nodeId}`, error)
    return []
  })
}

const firstOf = (lines: readonly string[]): string[] => [
  ...lines.slice(0, MAX_EVIDENCE),
  ...(lines.length > MAX_EVIDENCE ? [`Not shown: ${lines.length - MAX_EVIDENCE} more.`] : []),
]

const offsetsIn = (ranges: readonly { start: number; end: number }[]): string =>
  count(
    ranges.reduce((sum, { start, end }) => sum + end - start, 0),
    'offset',
  )

const metadataOf = ({ topics }: Survey, topic: string, partition: number) =>
  topics.get(topic)?.partitions.find(({ partitionIndex }) => partitionIndex === partition)

/** The path is that of the broker's machine, which may have other separators than this one. */
const logDirOf = (segmentFile: string): string => segmentFile.replace(/([\\/][^\\/]+){2}$/, '')

const damagedLogs = ({ nodeId, logs }: DamageEvidence, survey: Survey): Finding[] =>
  logs.flatMap(({ topic, partition, ranges }) => {
    if (ranges.length === 0) return []
    const state = metadataOf(survey, topic, partition)
    const others = state?.replicaNodes.filter((id) => id !== nodeId) ?? []
    const repair =
      others.length > 0
        ? `The broker copies these offsets from broker ${listed(others)}: start those that are down. If no replica has them,`
        : 'There is no other replica. Unless you have a backup,'
    return {
      kind: 'log-damaged',
      severity: state?.leaderId === nodeId ? 'error' : 'warning',
      summary: `Broker ${nodeId} cannot read ${offsetsIn(ranges)} of partition ${topic}-${partition}: its log is damaged.`,
      evidence: firstOf(
        ranges.map(({ start, end, file, reason }) => sentence(`${offsetRange(start, end)} in ${file}: ${reason}`)),
      ),
      advice: `${repair} accept the loss on the broker's machine with "${acceptLossCommand(logDirOf(ranges[0]!.file), { topic, partition })}". ${MANUAL}`,
      nodeId,
      topic,
      partition,
    }
  })

const differingReplicas = ({ nodeId, comparisons }: DamageEvidence, commands: ClusterCommands): Finding[] =>
  comparisons
    .filter(({ differences }) => differences.length > 0)
    .map(({ topic, partition, differences }) => ({
      kind: 'log-damaged',
      severity: 'error',
      summary: `Broker ${nodeId} has other records in partition ${topic}-${partition} than another replica.`,
      evidence: firstOf(
        differences.map(({ start, end, others }) => sentence(`${offsetRange(start, end)} on broker ${listed(others)}`)),
      ),
      advice: 'No majority decides.',
      command: `Start all replicas and run "${commands.scrub()}", or choose one yourself. ${MANUAL}`,
      nodeId,
      topic,
      partition,
    }))

const lostEnds = ({ nodeId, lost }: DamageEvidence, commands: ClusterCommands): Finding[] =>
  lost.map(({ topic, partition, start, end, file }) => ({
    kind: 'records-lost',
    severity: 'error',
    summary: `Partition ${topic}-${partition} has lost its committed records at ${offsetRange(start, end)}.`,
    evidence: [`They were gone when broker ${nodeId} started, and it became the leader without them.`],
    advice: 'New records get these offsets again, so check the offsets of the consumer groups.',
    command: `${checkDisk(commands, nodeId, file && `you remove ${file}`)} ${MANUAL}`,
    nodeId,
    topic,
    partition,
  }))

function repairedLogs({ nodeId, logs, scrub }: DamageEvidence, commands: ClusterCommands): Finding[] {
  const repaired = logs.filter(({ ranges }) => ranges.length === 0)
  if (repaired.length === 0) return []
  const repairs = repaired.flatMap((log) =>
    log.lastRepairs.map(({ start, end, from }) =>
      sentence(
        `${offsetRange(start, end)} of ${partitionKey(log)} came from ${from.length === 0 ? 'tiered storage' : `broker ${listed(from)}`}`,
      ),
    ),
  )
  return [
    {
      kind: 'log-damaged',
      severity: 'warning',
      summary: `Broker ${nodeId} has had damage in ${count(repaired.length, 'partition')}.`,
      evidence: [
        `The damaged records of ${listed(repaired.map(partitionKey))} were repaired, or have left the log.`,
        ...firstOf(repairs),
        lastRound(scrub),
      ],
      advice: '',
      command: checkDisk(commands, nodeId),
      nodeId,
    },
  ]
}

const lastRound = ({ last }: DamageEvidence['scrub']): string =>
  last
    ? `The last scrub of the node ended at ${new Date(last.endedMs).toJSON()}.`
    : 'No scrub of the node has ended yet.'

const damagedFiles = ({ nodeId, scrub, metadata }: DamageEvidence, commands: ClusterCommands): Finding[] =>
  Array.from(
    Map.groupBy(
      scrub.flaws.filter(({ file }) => !metadata.some((one) => one.file === file)),
      ({ isRepaired }) => isRepaired,
    ),
    ([isRepaired, flaws]) => ({
      kind: 'log-damaged',
      severity: isRepaired ? 'warning' : 'error',
      summary: `Node ${nodeId} ${isRepaired ? 'has repaired' : 'cannot check or repair'} ${count(flaws.length, 'file')} of its logs.`,
      evidence: [...firstOf(flaws.map(({ file, reason }) => sentence(`${file}: ${reason}`))), lastRound(scrub)],
      advice: '',
      command: isRepaired ? checkDisk(commands, nodeId) : `Remove the cause, and run "${commands.scrub()}". ${MANUAL}`,
      nodeId,
    }),
  )

const stuckReplicas = ({ nodeId, refusals }: DamageEvidence): Finding[] =>
  refusals.map(({ topic, partition, leaderId, offset, reason }) => ({
    kind: 'replica-stuck',
    severity: 'warning',
    summary: `Broker ${nodeId} cannot copy partition ${topic}-${partition} from broker ${leaderId} at offset ${offset}.`,
    evidence: [sentence(reason)],
    advice: `The log of broker ${leaderId} may be damaged. Start the replicas that are down, and let another one lead. ${MANUAL}`,
    nodeId,
    topic,
    partition,
  }))

const setAsideRecords = ({ nodeId, setAside }: DamageEvidence): Finding[] =>
  Array.from(Map.groupBy(setAside, partitionKey), ([name, entries]) => ({
    kind: 'records-set-aside',
    severity: 'warning',
    summary: `Node ${nodeId} has set aside records of ${name} that may have been committed.`,
    evidence: firstOf(
      entries.map(({ start, end, reason, dir }) => `${dir} has ${offsetRange(start, end)} (${reason}).`),
    ),
    advice: `Read them with "${dumpLogCommand(entries[0]!.dir)}", and save what you need${entries.every(({ reason }) => reason === 'unidentified' || reason === 'stray') ? '' : ' before they expire'}. Then remove the directory. ${MANUAL}`,
    nodeId,
    topic: entries[0]!.topic,
    partition: entries[0]!.partition,
  }))

function damagedMetadata({ nodeId, metadata }: DamageEvidence, commands: ClusterCommands): Finding[] {
  if (metadata.length === 0) return []
  const lines = metadata.map(({ file, reason, start, end }) =>
    sentence(`${file}${start === undefined || end === undefined ? '' : `, ${offsetRange(start, end)}`}: ${reason}`),
  )
  const summary = `Node ${nodeId} has found damage in the metadata log.`
  const advice = 'A node replaces damaged metadata by itself.'
  const command = checkDisk(commands, nodeId)
  return [{ kind: 'metadata-damaged', severity: 'warning', summary, evidence: firstOf(lines), advice, command, nodeId }]
}

function abstainingVoter({ nodeId, abstention, recoverCommand }: DamageEvidence): Finding[] {
  if (abstention === undefined) return []
  return [
    {
      kind: 'voter-abstains',
      severity: 'warning',
      summary: `Controller ${nodeId} may have lost metadata, and abstains from elections until it has copied the log.`,
      evidence: [sentence(abstention)],
      advice:
        'Check that its volume is mounted, and start the other controllers. If most of them have lost their disks, ' +
        `stop them and rebuild the quorum with "${recoverCommand}", or the same on the one with the newest log. ${MANUAL}`,
      nodeId,
    },
  ]
}

function waitingPartitions({ waiting }: DamageEvidence, survey: Survey): Finding[] {
  // If all replicas are down, there is nothing to decide, and `partition-offline` says it all.
  const undecided = waiting.filter(
    ({ topic, partition, absent }) =>
      absent.length > 0 &&
      metadataOf(survey, topic, partition)?.replicaNodes.some((id) => !survey.state.down.includes(id)),
  )
  return Array.from(
    Map.groupBy(undecided, ({ topic }) => topic),
    ([topic, partitions]) => ({
      kind: 'partition-waiting',
      severity: 'error',
      summary: `Topic ${topic} has ${count(partitions.length, 'partition')} whose most complete replica may be on a broker that is down.`,
      evidence: firstOf(
        partitions.map(({ partition, absent, leftMs }) => {
          const limit = leftMs === null ? 'without a time limit' : `for another ${duration(leftMs)}`
          return `Partition ${partition} waits for broker ${listed(absent)}, ${limit}.`
        }),
      ),
      advice: 'Start those brokers.',
      command: `If they are gone for good, end the wait and risk their records: ${survey.client.commands.electUnclean()}`,
      topic,
    }),
  )
}
