// Announces that the node is ready, both to the Docker image's health check and to programs that watch the container's
// log.

import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '../../../base/logger.ts'
import type { HostPort } from '../../../base/network.ts'
import { isWildcard } from '../../../net/listener.ts'
import { QUORUM_REMEDY } from '../../../node/cluster-events.ts'
import type { Node } from '../../../node/node.ts'
import { imageVolume, isStartedByScript } from './environment.ts'

/**
 * The path of the file that tells the health check which listener to check. The file is in /dev/shm, because
 * that directory is writable even in a read-only container. The variable is for tests.
 */
export const HEALTH_FILE: string = process.env.ODRADEK_HEALTH_FILE || '/dev/shm/odradek-listener.json'
const QUORUM_LOST = `No controller answers the node of this container: ${QUORUM_REMEDY}.`

/** docker/healthcheck matches the text of this JSON, in which `port` must follow `host`. */
export interface HealthTarget extends HostPort {
  /** True for a PLAINTEXT listener, which needs neither TLS nor credentials. */
  readonly isOpen: boolean
  /**
   * The path of client.properties, which is generated when the broker starts with --tls or --sasl. Undefined otherwise.
   */
  readonly clientProperties: string | undefined
  /** While no controller answers: the time at which the quorum counts as lost. */
  readonly quorumLostAtMs?: number | undefined
  /** What the check then prints. */
  readonly quorumLost: string
}

/** Once the node is ready, writes the address of its listener to a file that the Docker image's health check reads. */
export function noteListener(
  { listeners, controllerEndpoint, components, hasOtherNodes }: Node,
  logger: Logger,
  clientDir: string | undefined,
): HealthTarget | undefined {
  if (imageVolume() === undefined) return undefined
  const open = listeners.find(({ securityProtocol }) => securityProtocol === 'PLAINTEXT')
  const { host, port } = (open ?? listeners[0])?.bound[0] ?? controllerEndpoint!
  const target: HealthTarget = {
    host: isWildcard(host) ? '127.0.0.1' : host,
    port,
    isOpen: open !== undefined,
    clientProperties: clientDir && join(clientDir, 'client.properties'),
    quorumLost: QUORUM_LOST,
  }
  const quorum = hasOtherNodes ? components?.quorum : undefined
  const write = () => writeTarget({ ...target, quorumLostAtMs: quorum?.contact.lostAtWallMs }, logger)
  write()
  quorum?.contact.onChange(write)
  return target
}

function writeTarget(target: HealthTarget, logger: Logger): void {
  try {
    writeFileSync(`${HEALTH_FILE}.new`, JSON.stringify(target))
    renameSync(`${HEALTH_FILE}.new`, HEALTH_FILE)
  } catch (error) {
    logger.warn('the health check cannot find the listener: set HEALTHCHECK_BOOTSTRAP=HOST:PORT', {
      reason: (error as Error).message,
    })
  }
}

/**
 * Returns the Apache Kafka log lines that tell Testcontainers that a broker is ready. Testcontainers starts Odradek
 * through the script docker/launch. If Odradek was started any other way, the lines are not needed and the result is
 * ''.
 */
export const awaitedLogLines = (nodeId: number): string =>
  isStartedByScript()
    ? `[BrokerLifecycleManager id=${nodeId}] Transitioning from RECOVERY to RUNNING\n` +
      `[KafkaServer id=${nodeId}] started\n` +
      `[KafkaRaftServer nodeId=${nodeId}] Kafka Server started\n`
    : ''
