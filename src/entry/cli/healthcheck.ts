import { existsSync, readFileSync } from 'node:fs'
import type { Argv } from 'yargs'
import { createSystem } from '../../base/system/create-system.ts'
import { systemClock } from '../../base/system/time.ts'
import { DOCTOR_CLIENT_ID } from '../../clients/identity.ts'
import { formatHostPort } from '../../net/listener.ts'
import { readPropertiesFile } from '../../node/config/config.ts'
import { clientSecurity } from '../../node/connectors.ts'
import type { HealthTarget } from '../docker/container/readiness.ts'
import { type ArgumentsOf, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { bootstrapServer as bootstrapOption } from './common/options.ts'
import { withClient } from './common/with-client.ts'

/**
 * The timeout of a health check. It is shorter than the timeout of other commands, because health checks run every few
 * seconds.
 */
const TIMEOUT_MS = 5_000

const healthOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapOption)
    .option('timeout', {
      describe: 'time limit for an answer: milliseconds, or a duration such as 5s [default: 5s]',
    })
    .option('container', {
      type: 'boolean',
      describe: 'in the Docker image: ask the broker of this container, wherever it listens, and require a quorum',
    })

/**
 * Defines `odradek healthcheck`, which exits with 0 if a broker answers and with 1 otherwise. It is meant for health
 * checks in Docker and Docker Compose.
 */
export const healthcheckCommand = command('healthcheck', 'succeed if a broker answers', healthOptions, checkHealth)

async function checkHealth({ bootstrapServer, container }: ArgumentsOf<typeof healthOptions>): Promise<void> {
  const timeoutMs = bootstrapServer.timeoutMs ?? TIMEOUT_MS
  const target = container ? await containerTarget() : undefined
  const properties = target?.clientProperties
  if (target?.isOpen === false && properties === undefined) {
    // Without credentials, the only possible check of a secured listener is that it accepts a connection.
    const socket = await createSystem().network.connect(target, { timeoutMs })
    socket.destroy()
  } else {
    const servers = target ? formatHostPort(target) : bootstrapServer.servers
    const security =
      properties === undefined
        ? bootstrapServer.security
        : await clientSecurity(createSystem(), readPropertiesFile(properties))
    await withClient({ servers, security, timeoutMs }, (client) => client.topics([]), DOCTOR_CLIENT_ID)
  }
  process.stdout.write('healthy\n')
}

async function containerTarget(): Promise<HealthTarget> {
  const { HEALTH_FILE } = await import('../docker/container/readiness.ts')
  if (!existsSync(HEALTH_FILE)) throw new CommandError('No broker of this container is ready.')
  const target = JSON.parse(readFileSync(HEALTH_FILE, 'utf8')) as HealthTarget
  if (systemClock.wallMs() >= (target.quorumLostAtMs ?? Number.POSITIVE_INFINITY))
    throw new CommandError(target.quorumLost)
  return target
}
