import { once } from 'node:events'
import { createLogger } from '../../base/system/logger.ts'
import { ClientHold } from '../../node/client-hold.ts'
import { machineNodes } from '../../node/config/machine-nodes.ts'
import { type NodeSetup, setUp } from '../../node/config/options.ts'
import { PROFILE_KEY } from '../../node/config/profiles.ts'
import { withContainerDefaults } from '../docker/container/defaults.ts'
import { banner } from './banner.ts'
import { ChildNodes, type ChildOrder, type ChildReport } from './child-nodes.ts'
import { attend } from './narrator/attend.ts'
import { announce, type ProcessOptions, runNode, serveHealthCheck } from './process.ts'
import { ProcessShutdown } from './process-shutdown.ts'
import { nodeAddresses, reportReady } from './ready-line.ts'
import { refuseNewCluster, refuseTestSetUp } from './start-guards.ts'
import { isWholeCluster, loadWhileServing, warnOfOtherTopics } from './start-topics.ts'

const loggerOf = ({ logLevel, logFormat, config }: NodeSetup) =>
  createLogger({ level: logLevel, format: logFormat }).child({ node: config.values['node.id'] })

/**
 * Runs the configured node in this process, and further brokers in child processes. If any of the processes ends, all
 * of them stop, so that they behave as one service. The child processes stop first, because their brokers may need to
 * reach the controller in this process in order to shut down.
 */
export async function startProcesses(options: ProcessOptions, count: number): Promise<void> {
  const end = new ProcessShutdown(options)
  const inProduction = { ...options, file: { [PROFILE_KEY]: 'production', ...options.file } }
  const completed = withContainerDefaults(inProduction, false)
  const { first, others, unused } = machineNodes(completed, count)
  refuseTestSetUp(completed)
  refuseNewCluster(options, first)
  const { clientDir, backup, formats } = options
  const logger = loggerOf(first)
  for (const warning of first.config.warnings) logger.warn(warning)
  for (const name of unused) logger.warn(`no process uses the directory ${name}: the replicas in it are offline`)
  const children = new ChildNodes(logger, (hasFailed) => {
    if (hasFailed) process.exitCode = 1
    end.begin()
  })
  end.beforeStop = () => children.stop()
  // A cluster with nodes on other machines may be in use, and its clients must not wait for the load.
  const holdsClients = backup !== undefined && isWholeCluster(first)
  const clientHold = holdsClients ? new ClientHold() : undefined
  const setup = { ...first, topics: [], clientHold, backup, formats, loadsWhileServing: true }
  const { node, openConsole } = await runNode(setup, logger, end)
  const reports = await Promise.all(
    others.map((other) => children.start({ options: other, clusterId: node.clusterId, holdsClients })),
  )
  await node.createTopics(first.topics).catch((error) => {
    end.begin()
    throw error
  })
  await loadWhileServing(node, setup, logger, end)
  clientHold?.release()
  if (holdsClients) await children.releaseClients()
  await serveHealthCheck(node, logger, clientDir)
  warnOfOtherTopics(node, first.topics, logger)
  const own = nodeAddresses(node, first.config.values, await openConsole())
  attend({ nodes: () => [node], addresses: [own], hasOthers: true, config: first.config.values, options, logger, end })
  if (options.owned) reportReady(node.clusterId, [own, ...reports.map(({ addresses }) => addresses)], options)
  else announce(banner(node, own, { ...first, clientDir }, reports))
}

/** Runs a node as a child of `start --processes`, with the options that the parent sends. */
export async function startChildProcess(): Promise<void> {
  const end = new ProcessShutdown()
  process.once('disconnect', () => end.begin())
  const [{ options, clusterId, holdsClients }] = (await once(process, 'message')) as [ChildOrder]
  // The IPC channel to the parent process must not keep this process alive after a failed start.
  process.channel?.unref()
  const clientHold = holdsClients ? new ClientHold() : undefined
  const setup = { ...setUp(options), clusterId, topics: [], clientHold }
  const { node } = await runNode(setup, loggerOf(setup), end)
  const addresses = nodeAddresses(node, setup.config.values)
  const report = (message: ChildReport | 'released') =>
    process.send!(message, (error: Error | null) => error && end.begin())
  process.once('message', () => {
    clientHold?.release()
    report('released')
  })
  report({ addresses, pid: process.pid })
}
