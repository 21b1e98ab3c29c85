import type { HostPort } from '../../../base/network.ts'
import { createSystem } from '../../../base/system/create-system.ts'
import { VERSION } from '../../../node/version.ts'
import { Client } from '../../../tools/client/client.ts'
import { InternalTopicError } from '../../../tools/client/internal-topics.ts'
import { withNearestTopic } from '../../../tools/client/missing-topic.ts'
import { CommandError } from './command-error.ts'
import type { Bootstrap } from './options.ts'
import { warn } from './progress.ts'

const CLIENT_ID = 'odradek-cli'
const SOFTWARE = { name: 'odradek', version: VERSION }
/** Shown when a broker hangs up without answering. SASL listeners do that to clients that do not log in. */
const SASL_HINT = 'If this listener uses SASL, give --command-config.'
const KEEP_ALIVE_MS = 3_600_000

/** Runs `use` with a connected client, and closes the client even if `use` fails. */
export async function withClient<T>(
  { servers, security, timeoutMs, retry, slabs }: Bootstrap,
  use: (client: Client) => Promise<T>,
  clientId = CLIENT_ID,
): Promise<T> {
  const addresses = parseServers(servers)
  const closedHint = security.login === undefined ? SASL_HINT : undefined
  const onStalled = (reason: string) => warn(`still trying: ${reason}`)
  const options = { clientId, software: SOFTWARE, security, timeoutMs, retry, slabs, closedHint, onStalled }
  // The client's own timers do not keep the process running. Without this interval, the process would exit while the
  // client waits for a retry and has no open connection.
  const keepAlive = setInterval(() => {}, KEEP_ALIVE_MS)
  let client: Client | undefined
  try {
    client = await Client.connect(createSystem(), addresses, options)
    return await use(client)
  } catch (error) {
    if (error instanceof InternalTopicError) throw new CommandError(messageOf(error))
    throw client ? await withNearestTopic(client, error) : error
  } finally {
    clearInterval(keepAlive)
    await client?.close()
  }
}

/**
 * Returns the message to print for an error. If the user tried to change an internal topic, the message includes a hint
 * about --allow-internal.
 */
export const messageOf = (error: Error): string =>
  error instanceof InternalTopicError ? `${error.message} To do it anyway, add --allow-internal.` : error.message

export const parseServers = (servers: string): HostPort[] =>
  servers.split(',').map((server) => parseServer(server.trim()))

function parseServer(server: string): HostPort {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(server)
  if (!match) throw new CommandError(`--bootstrap-server ${server}: write it as host:port.`)
  return { host: match[1] ?? match[2]!, port: Number(match[3]) }
}
