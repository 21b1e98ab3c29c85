import type { Client } from '../client/client.ts'
import { retrying } from '../client/retry.ts'
import { abandonedRecords } from './checks/abandoned-records.ts'
import { strandedClients, unreachableBrokers } from './checks/addresses.ts'
import { fillingBudgets } from './checks/budgets.ts'
import { commitsOutOfOrder, offsetsBeyondEnd } from './checks/commits.ts'
import { compactionBehind } from './checks/compaction.ts'
import { damagedDisks } from './checks/damage.ts'
import { deletedRecords } from './checks/deleted-records.ts'
import { failingConsumers } from './checks/failing-consumers.ts'
import { growingLag } from './checks/growing-lag.ts'
import { hotPartitions } from './checks/hot-partitions.ts'
import { undecidedMembers } from './checks/leftover-members.ts'
import { lostRecords } from './checks/lost-records.ts'
import { idleMembers, rebalancingGroups, unreadPartitions } from './checks/members.ts'
import { missedRecords } from './checks/missed-records.ts'
import { oldVersions } from './checks/old-versions.ts'
import { savedFirstBatches, singleUseProducers, timestampsInSeconds } from './checks/producers.ts'
import { recentRefusals } from './checks/recent-refusals.ts'
import { refusedClients } from './checks/refusals.ts'
import { minInSyncReplicas } from './checks/replicas.ts'
import { idleThrottles, unreachableVoters } from './checks/setup.ts'
import { stuckGroups } from './checks/stuck-groups.ts'
import { missingTopics } from './checks/subscriptions.ts'
import { throttledClients } from './checks/throttled-clients.ts'
import { tieredStorage } from './checks/tiered-storage.ts'
import { openTransactionsOf } from './checks/transactions.ts'
import { twinTopics } from './checks/twin-topics.ts'
import { unassignedPartitions } from './checks/unassigned.ts'
import { undecidedGroups } from './checks/undecided-groups.ts'
import type { Finding, FindingKind } from './finding.ts'
import { isLogged } from './logged.ts'
import { type Report, reportOf } from './report.ts'
import { Survey, type SurveyOptions } from './survey.ts'

export interface ExamineOptions extends SurveyOptions {
  /**
   * True if this client connects from the same network as the user's applications. In that case, unreachable brokers
   * are reported as a problem, since the applications cannot reach them either.
   */
  readonly isLikeApplications?: boolean
  /**
   * If set, the cluster's state is read twice, this many milliseconds apart. Comparing the two readings finds stuck
   * groups even on brokers that keep no history of group progress.
   */
  readonly watchMs?: number | undefined
  /** Adds the checks that may take seconds, or that give only notes. */
  readonly isThorough?: boolean
  /** Leaves out the findings that the nodes have logged by themselves. */
  readonly omitsLogged?: boolean
  /** The kinds of problems to leave out of the report. */
  readonly ignore?: readonly FindingKind[] | undefined
}

type Check = (survey: Survey) => Finding[] | Promise<Finding[]>

/**
 * Checks a cluster and its clients, and returns any problems found. This function changes nothing in the cluster, and
 * throws only if the bootstrap server fails.
 */
export async function examine(
  client: Client,
  { isLikeApplications, isThorough, watchMs, ignore = [], omitsLogged, ...options }: ExamineOptions = {},
): Promise<Report> {
  const take = () => Survey.take(client, options)
  const isWanted = (survey: Survey) => (one: Finding) =>
    !ignore.includes(one.kind) && !(omitsLogged && isLogged(survey, one))
  if (options.onlyCluster) {
    const survey = await take()
    const checks = {
      ...(isLikeApplications && { 'Advertised addresses': unreachableBrokers }),
      ...ofCluster(isThorough),
    }
    return reportOf((await findingsOf(survey, checks)).filter(isWanted(survey)), survey.unchecked)
  }
  const watch = watchMs === undefined ? undefined : await firstLook(await take(), watchMs)
  // A broker that restarts at this moment must not waste the time of the watch.
  const survey = await (watch ? retrying(client, take) : take())
  const failing = await survey.attempt('Stuck groups', () => failingConsumers(survey))
  const named = failing?.findings ?? []
  const abandoned = await survey.attempt('Missed records', () => abandonedRecords(survey))
  const checks: Record<string, Check> = {
    'Advertised addresses': async () => [
      ...(isLikeApplications ? await unreachableBrokers(survey) : []),
      ...strandedClients(survey),
    ],
    'Memory budgets': fillingBudgets,
    'Refused clients': refusedClients,
    ...(isThorough && { 'Versions of requests': oldVersions, 'First batches': savedFirstBatches }),
    Quotas: throttledClients,
    Producers: () => [...singleUseProducers(survey), ...timestampsInSeconds(survey)],
    'Deleted records': deletedRecords,
    Assignments: unreadPartitions,
    'Unassigned partitions': unassignedPartitions,
    Commits: async () => [...commitsOutOfOrder(survey), ...(await offsetsBeyondEnd(survey))],
    ...ofCluster(isThorough),
    'Missing topics': missingTopics,
    'Topics with similar names': twinTopics,
    'Missed records': async () => [...(await missedRecords(survey)), ...(abandoned?.findings ?? [])],
    Rebalances: () =>
      rebalancingGroups(survey).filter(
        ({ kind, groupId }) => !named.some((one) => one.kind === kind && one.groupId === groupId),
      ),
    'Stuck groups': async () => {
      const stuck = await stuckGroups(survey, watch)
      return [...named, ...stuck.filter(({ groupId }) => !named.some((one) => one.groupId === groupId))]
    },
    'Growing lag': growingLag,
    'Idle members': idleMembers,
    Transactions: openTransactionsOf,
    'Hot partitions': hotPartitions,
    Compaction: compactionBehind,
    'The setting min.insync.replicas': minInSyncReplicas,
  }
  const wanted = (await findingsOf(survey, checks)).filter(isWanted(survey))
  const maybeStuck = ignore.includes('group-stuck')
    ? []
    : await survey.attempt('Stuck groups', () => undecidedGroups(survey, wanted, failing?.undecided))
  const undecided = [
    ...(maybeStuck ?? []),
    ...(ignore.includes('group-stuck') || ignore.includes('missed-records') ? [] : (abandoned?.undecided ?? [])),
    ...(ignore.includes('idle-members') ? [] : undecidedMembers(survey, wanted)),
  ]
  const refused = ignore.includes('client-refused') ? [] : recentRefusals(survey, wanted)
  return {
    ...reportOf(wanted, survey.unchecked),
    ...(undecided.length > 0 ? { undecided } : {}),
    ...(refused.length > 0 && { refused }),
  }
}

/** Returns the checks that judge no application. */
const ofCluster = (isThorough = false): Record<string, Check> => ({
  'Damaged disks': damagedDisks,
  ...(isThorough && { 'The addresses of the voters': unreachableVoters, 'Replication throttles': idleThrottles }),
  'Lost records': lostRecords,
  'Tiered storage': tieredStorage,
})

async function findingsOf(survey: Survey, checks: Record<string, Check>): Promise<Finding[]> {
  const found: (readonly Finding[])[] = [survey.state.findings]
  for (const [about, check] of Object.entries(checks))
    found.push((await survey.attempt(about, () => check(survey))) ?? [])
  return found.flat()
}

async function firstLook(earlier: Survey, forMs: number) {
  await earlier.attempt('Stuck groups', () => earlier.offsets())
  await earlier.client.pause(forMs)
  return { earlier, forMs }
}
