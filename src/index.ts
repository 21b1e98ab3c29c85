/** The public API of the package: starts a broker or a cluster inside the calling process. */
export type { Fault, FaultOptions, Faults } from './api/faults/fault.ts'
export type { LogLevel } from './base/logger.ts'
export type { GroupState, Message, TestClock, TestControls, WaitOptions } from './instruments/controls.ts'
export type { Config, TopicOptions, Topics } from './library/library-options.ts'
export { type BrokerOptions, type RunningBroker, startBroker } from './library/start-broker.ts'
export {
  type ClusterOptions,
  type RunningCluster,
  type RunningNode,
  startCluster,
} from './library/start-cluster.ts'
export { VERSION } from './node/version.ts'
