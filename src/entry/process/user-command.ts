// What `odradek run`, `odradek chaos` and the fixtures have in common when they start the user's command.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeAddresses } from './ready-line.ts'

type Addresses = Pick<NodeAddresses, 'bootstrap' | 'controls'>

export const bootstrapOf = (nodes: readonly Addresses[]): string =>
  nodes.flatMap(({ bootstrap }) => bootstrap ?? []).join(',')

/** Returns the environment variables that tell the command where the cluster is. */
export function variablesOf(
  nodes: readonly Addresses[],
  registry?: string | null,
  clientDir?: string,
): Record<string, string> {
  const { controls } = nodes[0]!
  const servers = bootstrapOf(nodes)
  const ca = clientDir && join(clientDir, 'ca.pem')
  return {
    KAFKA_BOOTSTRAP_SERVERS: servers,
    SPRING_KAFKA_BOOTSTRAP_SERVERS: servers,
    ODRADEK_BOOTSTRAP_SERVER: servers,
    ...(controls !== null && { ODRADEK_CONTROLS: controls }),
    ...(registry && { SCHEMA_REGISTRY_URL: registry, ODRADEK_SCHEMA_REGISTRY_URL: registry }),
    ...(clientDir && { ODRADEK_CLIENT_DIR: clientDir }),
    ...(ca && existsSync(ca) && { ODRADEK_CA_FILE: ca }),
  }
}

export function whyNotStarted(program: string, { code, message }: NodeJS.ErrnoException): string {
  const what = `The command ${program}`
  if (code === 'ENOENT')
    return `${what} does not exist: check its name and PATH. A command line with pipes or && needs sh -c.`
  return code === 'EACCES'
    ? `${what} is not executable: check its permissions.`
    : `${what} could not be started: ${message}.`
}
