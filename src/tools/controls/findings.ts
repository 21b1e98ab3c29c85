import { DescribeQuorumRequest } from '../../../protocol/api/55-describe-quorum.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { isObject } from '../../base/json/value.ts'
import type { System } from '../../base/ports.ts'
import { pause } from '../../base/time.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import { VERSION } from '../../node/version.ts'
import { Client, type Transport } from '../client/client.ts'
import { ClientError, NotOffered } from '../client/client-error.ts'
import { examine } from '../findings/examine.ts'
import { FINDING_KINDS, type Finding, type FindingKind, published } from '../findings/finding.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { transportTo } from '../local-cluster/local-connection.ts'
import { checkOptionNames } from '../local-cluster/waits.ts'
import type { FindingsOptions } from './controls.ts'

/** How long to wait for a coordinator that is being elected or is loading its state. */
const TIMEOUT_MS = 2000
const RETRY_MS = 100

/**
 * Runs the diagnostic checks on the brokers of this process, and returns the problems found. `isWholeCluster` is true
 * if the cluster has no nodes in other processes.
 *
 * @throws TypeError if an option is unknown, or if `options.ignore` names an unknown kind of finding
 */
export async function findingsOf(
  view: ClusterView,
  system: System,
  isWholeCluster: boolean,
  options: FindingsOptions = {},
): Promise<Finding[]> {
  const ignore = kindsToIgnore(options)
  const find = (nodeId: number) => view.brokers.find((one) => one.nodeId === nodeId)
  const open = async (nodeId: number) => {
    const broker = find(nodeId)
    if (broker === undefined && isWholeCluster) throw new ClientError(`Broker ${nodeId} does not run.`)
    if (broker === undefined) throw new NotOffered(`Broker ${nodeId} does not run in this process.`)
    return withQuorum(transportTo(broker), view, isWholeCluster)
  }
  const settings = { software: { name: 'odradek', version: VERSION }, timeoutMs: TIMEOUT_MS }
  const canAsk = (nodeId: number) => isWholeCluster || find(nodeId) !== undefined
  const look = () => examine(Client.over(system, transportTo(newestBroker(view)), open, settings), { ignore, canAsk })
  const deadline = system.clock.monotonicMs() + TIMEOUT_MS
  let report = await look()
  // If some checks could not run, retry for a short time. A newly elected leader or coordinator needs a moment before
  // it answers. Without the retries, this delay could fail a test that has just begun.
  while (
    report.failures.length > 0 &&
    [...view.image.cluster.brokers.keys()].every(find) &&
    system.clock.monotonicMs() < deadline
  ) {
    await pause(system.timers, RETRY_MS)
    report = await look()
  }
  const [findings, { failures }] = [report.findings.map(published), report]
  return failures.length === 0 || ignore.includes('not-checked') ? findings : [...findings, notChecked(failures)]
}

function newestBroker(view: ClusterView): BrokerPart {
  const { brokers, image } = view
  return view.nodes().find(({ broker, loader }) => broker && loader.image === image)?.broker ?? brokers[0]!
}

/**
 * Returns a warning that some diagnostic checks could not run. Without this warning, an empty result would wrongly
 * suggest that the cluster has no problems.
 */
function notChecked(evidence: readonly string[]): Finding {
  const advice = 'Start the nodes that are down, or look in the log of the broker that did not answer.'
  return { kind: 'not-checked', severity: 'warning', summary: 'Not everything could be checked.', evidence, advice }
}

/**
 * Wraps an in-process transport so that it sends DescribeQuorum straight to the active controller. Brokers forward that
 * request for network clients, but not for in-process ones.
 */
export function withQuorum(transport: Transport, view: ClusterView, isWholeCluster: boolean): Transport {
  const send: Transport['send'] = async (key, body, options) => {
    if (key !== DescribeQuorumRequest.key) return transport.send(key, body, options)
    const leader = view.findController()
    if (leader === undefined && isWholeCluster)
      throw new ClientError('No controller is active.', ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if (leader === undefined) throw new NotOffered('The active controller does not run in this process.')
    return leader.quorum.handle(key, transport.versions.get(key)![1], body, { listener: '' }) as never
  }
  return { ...transport, send }
}

function kindsToIgnore(options: FindingsOptions): readonly FindingKind[] {
  if (!isObject(options))
    throw new TypeError("the options of findings are an object such as { ignore: ['idle-members'] }")
  checkOptionNames(options, ['ignore'])
  const { ignore = [] } = options
  if (!Array.isArray(ignore)) throw new TypeError("ignore must be a list of kinds, such as ['idle-members']")
  for (const kind of ignore)
    if (!FINDING_KINDS.includes(kind))
      throw new TypeError(`there is no kind of finding ${kind}; the kinds are ${FINDING_KINDS.join(', ')}`)
  return ignore
}
