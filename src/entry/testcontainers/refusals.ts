// The methods of Testcontainers that need a container. The types lack them, so TypeScript finds their calls too.

const REMOVE = 'remove the call'
const IMAGE = "use Testcontainers with Odradek's image"

/** The names of methods, separated by spaces, by the way on. */
type Refusals = Readonly<Record<string, string>>

export const BEFORE_START: Refusals = {
  [REMOVE]:
    'withReuse withPullPolicy withPlatform withUser withPrivilegedMode withIpcMode withUlimits withSecurityOpt ' +
    'withAddedCapabilities withDroppedCapabilities withResourcesQuota withSharedMemorySize withTmpFs withWorkingDir ' +
    'withDefaultLogDriver withHealthCheck withAutoCleanup withAutoRemove withHostname withZooKeeper',
  [`if other containers need the broker, ${IMAGE}`]: 'withNetwork withNetworkMode withNetworkAliases withExtraHosts',
  'use startBroker with the options sasl and tls': 'withSaslSslListener',
  [IMAGE]:
    'withCommand withEntrypoint withBindMounts withCopyFilesToContainer withCopyDirectoriesToContainer ' +
    'withCopyContentToContainer withCopyArchivesToContainer withCopyToContainerOptions',
}

export const AFTER_START: Refusals = {
  'in place of docker commands, call restart(), pause() or unpause()': 'getId',
  'use getHost()': 'getHostname getIpAddress getNetworkNames getNetworkId',
  [IMAGE]:
    'commit copyArchiveFromContainer copyArchiveToContainer copyDirectoriesToContainer copyFilesToContainer ' +
    'copyContentToContainer',
}

export const refusal = (what: string, wayOn: string = IMAGE): Error =>
  new Error(`odradek/testcontainers runs no container, and refuses ${what}: ${wayOn}`)

export function addRefusals(prototype: object, refusals: Refusals): void {
  for (const [wayOn, names] of Object.entries(refusals))
    for (const name of names.split(' ')) {
      const value = () => {
        throw refusal(`${name}()`, wayOn)
      }
      Object.defineProperty(prototype, name, { value, writable: true, configurable: true })
    }
}
