import { once } from 'node:events'
import { createLogger } from '../base/system/logger.ts'
import { ignoreWriteErrors } from '../base/system/output.ts'
import { machineNodes } from '../node/config/machine-nodes.ts'
import { type NodeSetup, type StartOptions, setUp } from '../node/config/options.ts'
import { banner, childLine } from './banner.ts'
import { ChildNodes, type ChildOrder } from './child-nodes.ts'
import { runNode } from './process.ts'
import { ProcessShutdown } from './process-shutdown.ts'

const loggerOf = ({ logLevel, logFormat, config }: NodeSetup) =>
  createLogger({ level: logLevel, format: logFormat }).child({ node: config.values['node.id'] })

/**
 * Runs the configured node as this process, and further brokers as its children. If one ends, all stop, so that a
 * service manager sees one service. The children stop first, since they may need the controller of this process.
 */
export async function startProcesses(options: StartOptions, count: number): Promise<void> {
  const end = new ProcessShutdown()
  const { first, others, unused } = machineNodes(options, count)
  const logger = loggerOf(first)
  for (const warning of first.config.warnings) logger.warn(warning)
  for (const name of unused) logger.warn(`no process uses the directory ${name}: the replicas in it are offline`)
  const children = new ChildNodes(logger, (hasFailed) => {
    if (hasFailed) process.exitCode = 1
    end.begin()
  })
  end.beforeStop = () => children.stop()
  const node = await runNode({ ...first, topics: [] }, logger, end)
  const lines = await Promise.all(others.map((other) => children.start({ options: other, clusterId: node.clusterId })))
  await node.createTopics(first.topics).catch((error) => {
    end.begin()
    throw error
  })
  ignoreWriteErrors(process.stdout).write(banner(node, first, performance.now(), lines))
}

/** Runs the node that the parent process orders. */
export async function startChildProcess(): Promise<void> {
  const end = new ProcessShutdown()
  process.once('disconnect', () => end.begin())
  const [{ options, clusterId }] = (await once(process, 'message')) as [ChildOrder]
  // The channel must not keep this process alive after a failed start.
  process.channel?.unref()
  const setup = { ...setUp(options), clusterId, topics: [] }
  const node = await runNode(setup, loggerOf(setup), end)
  process.send!(childLine(node), (error: Error | null) => error && end.begin())
}
