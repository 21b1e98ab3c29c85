import { rmSync } from 'node:fs'
import { createServer } from 'node:net'
import type { Logger } from '../../base/logger.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { DOCTOR_CLIENT_ID } from '../../clients/identity.ts'
import { readPropertiesFile } from '../../node/config/config.ts'
import { clientSecurity } from '../../node/connectors.ts'
import { VERSION } from '../../node/version.ts'
import { Client } from '../../tools/client/client.ts'
import { HEALTH_FILE, type HealthTarget } from '../docker/container/readiness.ts'

const TIMEOUT_MS = 3500

/**
 * Serves docker/healthcheck where the listener needs TLS or a login. For each connection to a Unix socket, the node
 * asks its own listener as a client, and writes the verdict.
 */
export function serveHealthLogins(target: HealthTarget, properties: string, logger: Logger): void {
  const path = `${HEALTH_FILE}.sock`
  const server = createServer((socket) => {
    socket.on('error', () => {}).unref()
    void logIn(target, properties).then(
      () => socket.end('healthy\n'),
      (error: Error) => socket.end(`${error.message}\n`),
    )
  })
  server.on('error', ({ message }) => logger.warn('the health check cannot reach this node', { reason: message }))
  rmSync(path, { force: true })
  server.listen(path).unref()
}

async function logIn({ host, port }: HealthTarget, properties: string): Promise<void> {
  const system = createSystem()
  const security = await clientSecurity(system, readPropertiesFile(properties))
  const options = {
    security,
    clientId: DOCTOR_CLIENT_ID,
    timeoutMs: TIMEOUT_MS,
    software: { name: 'odradek', version: VERSION },
  }
  const client = await Client.connect(system, [{ host, port }], options)
  await client.topics([]).finally(() => client.close())
}
