import { join } from 'node:path'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { createSystem } from '../../../base/system/create-system.ts'
import { DOCTOR_CLIENT_ID } from '../../../clients/identity.ts'
import { VERSION } from '../../../node/version.ts'
import { Client, type Transport } from '../../../tools/client/client.ts'
import { ClientError } from '../../../tools/client/client-error.ts'
import { withQuorum } from '../../../tools/controls/findings.ts'
import { examine } from '../../../tools/findings/examine.ts'
import type { Finding } from '../../../tools/findings/finding.ts'
import { detailsText } from '../../../tools/findings/report-text.ts'
import { startView } from '../../../tools/initial-data/initial-data.ts'
import { transportTo } from '../../../tools/local-cluster/local-connection.ts'
import type { Stage } from './attend.ts'

const TIMEOUT_MS = 2000

/** Returns a client that needs no login. It reaches the brokers of other processes as a node does. */
export function clientOf({ nodes, addresses, hasOthers, options }: Stage): Client {
  const system = createSystem()
  const view = startView(system, () => nodes().flatMap((node) => node.components ?? []))
  const find = (nodeId?: number) =>
    view.nodes().find(({ broker }) => broker && broker.nodeId === (nodeId ?? broker.nodeId))?.broker
  const running = (nodeId?: number) => {
    const broker = find(nodeId)
    if (broker === undefined) throw new ClientError('The broker does not run.')
    return broker
  }
  // The controls may stop a broker, and start another in its place.
  const local = (nodeId?: number): Transport => ({
    ...transportTo(running(nodeId)),
    send: async (key, body, sending) =>
      withQuorum(transportTo(running(nodeId)), view, !hasOthers).send(key, body, sending),
  })
  const open = async (nodeId: number) =>
    hasOthers && !find(nodeId) ? running().connectTo(nodeId, DOCTOR_CLIENT_ID) : local(nodeId)
  const reach = {
    servers: addresses.find(({ bootstrap }) => bootstrap !== null)?.bootstrap ?? undefined,
    commandConfig: options.clientDir && join(options.clientDir, 'client.properties'),
  }
  const software = { name: 'odradek', version: VERSION }
  return Client.over(system, local(), open, { software, timeoutMs: TIMEOUT_MS, isBesideBroker: true, reach })
}

/** The broker of `odradek run` ends with its command, so a sentence that advises a command for it comes too late. */
const withoutCommand = ({ command, ...finding }: Finding): Finding => finding

/**
 * Returns the findings for the end of `odradek run`, or nothing if there is nothing to say of the applications.
 * @param isTold whether the log has a finding, which then gets only a reminder
 */
export async function findingsText(stage: Stage, isTold: (finding: Finding) => boolean): Promise<string> {
  try {
    const report = await examine(clientOf(stage))
    if (report.findings.length === 0 && !report.undecided && !report.refused) return ''
    const findings = report.findings
      .map(withoutCommand)
      .map((one) =>
        isTold(one) ? { ...one, summary: `${one.summary} See the log above.`, evidence: [], advice: '' } : one,
      )
    return detailsText({ ...report, findings, undecided: report.undecided?.map(withoutCommand) ?? [] })
  } catch (error) {
    if (error instanceof ExpectedError) return ''
    throw error
  }
}
