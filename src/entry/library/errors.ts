import { DiskError as Disk } from '../../base/disk.ts'
import { NetworkError as Network } from '../../base/network.ts'
import { ConfigError as Config } from '../../node/config/config-sources.ts'
import { WaitTimeout as Timeout } from '../../tools/local-cluster/waits.ts'

// Exports the package's error classes. Their types are declared again here, so that the published type declarations do
// not depend on the broker's internal modules.

/**
 * The type of an exported error class. Users can pass such a class to `instanceof` and to the assertions of test
 * runners.
 */
// biome-ignore lint/suspicious/noExplicitAny: test runners ask for constructors of this type
type ErrorClass<Instance> = new (...args: any[]) => Instance

/** The error that is thrown if an option, a configuration value or a topic's initial records are invalid. */
export interface ConfigError extends Error {}
export const ConfigError: ErrorClass<ConfigError> = Config

/** The error that is thrown if the broker cannot listen on a port. */
export interface NetworkError extends Error {
  /** The operating system's error code, such as `EADDRINUSE`. */
  readonly code: string
}
export const NetworkError: ErrorClass<NetworkError> = Network

/** The error that is thrown if the broker cannot use its data directory. */
export interface DiskError extends Error {
  /** The operating system's error code, such as `EACCES`. It is `ELOCKED` if another broker uses the directory. */
  readonly code: string
}
export const DiskError: ErrorClass<DiskError> = Disk

/** The error that a method such as `waitForMessages` rejects with when it times out. */
export interface WaitTimeout extends Error {}
export const WaitTimeout: ErrorClass<WaitTimeout> = Timeout
