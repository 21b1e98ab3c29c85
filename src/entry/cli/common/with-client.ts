import type { HostPort } from '../../../base/network.ts'
import { createSystem } from '../../../base/system/create-system.ts'
import { CLI_CLIENT_ID, DOCTOR_CLIENT_ID } from '../../../clients/identity.ts'
import { VERSION } from '../../../node/version.ts'
import { Client } from '../../../tools/client/client.ts'
import { InternalTopicError } from '../../../tools/client/internal-topics.ts'
import { withNearestTopic } from '../../../tools/client/missing-topic.ts'
import { hasTimedOut, isPassing, isUnreachable } from '../../../tools/client/retry.ts'
import { CommandError } from './command-error.ts'
import { ControllerWatch, lacksMajority, type Outage } from './controller-watch.ts'
import { keepAlive } from './keep-alive.ts'
import type { Bootstrap } from './options.ts'
import { warn } from './progress.ts'

const SOFTWARE = { name: 'odradek', version: VERSION }
/** Shown when a broker hangs up without answering. SASL listeners do that to clients that do not log in. */
const SASL_HINT = 'If this listener uses SASL, give --command-config.'
/** Voters that do not answer may only be slow, so a command waits this long for them to elect a leader. */
const SILENT_VOTERS_MS = 3500

const MAY_STILL_HAPPEN = '\nA change that has timed out may still take effect when the quorum is back.'

const watches = new WeakMap<Client, ControllerWatch>()

/** Runs `use` with a connected client, and closes the client even if `use` fails. */
export async function withClient<T>(
  { servers, security, properties, timeoutMs, reach, retry, slabs }: Bootstrap,
  use: (client: Client) => Promise<T>,
  clientId = properties?.['client.id'] ?? CLI_CLIENT_ID,
): Promise<T> {
  const addresses = parseServers(servers)
  const closedHint = security.login === undefined ? SASL_HINT : undefined
  const system = createSystem()
  const shared = { software: SOFTWARE, security }
  const watch = new ControllerWatch(system.timers, (timeoutMs) =>
    Client.connect(system, addresses, { ...shared, clientId: DOCTOR_CLIENT_ID, timeoutMs }),
  )
  const onStalled = (reason: string) => {
    warn(`still trying: ${reason}`)
    void watch.watch()
  }
  const onRequest = clientId === DOCTOR_CLIENT_ID ? undefined : watch.onRequest
  const options = { ...shared, clientId, timeoutMs, reach, retry, slabs, closedHint, onStalled, onRequest }
  // The client may wait for a retry while it has no open connection.
  const release = keepAlive()
  let client: Client | undefined
  try {
    client = await Client.connect(system, addresses, options)
    watches.set(client, watch)
    return await use(client)
  } catch (error) {
    if (error instanceof InternalTopicError) throw new CommandError(messageOf(error))
    // A dead broker stays a leader or a coordinator for as long as no controller replaces it.
    if (client && !watch.outage && isUnreachable(error) && !hasTimedOut(error)) await watch.look()
    if (watch.outage && isPassing(error))
      throw new CommandError(
        `Failed without an active controller: ${(error as Error).message}${hasTimedOut(error) ? MAY_STILL_HAPPEN : ''}`,
      )
    throw client ? await withNearestTopic(client, error) : error
  } finally {
    release()
    watch.close()
    await client?.close()
  }
}

/**
 * Waits for an answer that only the active controller has, also through an election. If too few voters answer for an
 * election, or there is no leader after a third of the time limit, prints the text that `known` returns and throws
 * CommandError.
 */
export async function fromController<T>(
  client: Client,
  answer: Promise<T>,
  known: (outage: Outage) => string,
): Promise<T> {
  const watch = watches.get(client)
  if (watch === undefined) return answer
  const { clock, timers } = client.system
  const electedByMs = clock.monotonicMs() + client.timeoutMs / 3
  const incomplete = new CommandError('Without a controller, this is only what the broker last knew.')
  let isOverdue = false
  let isShown = false
  const timer = timers.after(SILENT_VOTERS_MS, () => {
    isOverdue = true
    if (watch.outage) watch.onOutage?.(watch.outage)
  })
  try {
    return await new Promise<T>((resolve, reject) => {
      watch.onOutage = (outage) => {
        const isMissing = (id: number) => outage.down.includes(id) || (isOverdue && outage.silent.includes(id))
        if (lacksMajority(outage, isMissing) || clock.monotonicMs() >= electedByMs) return reject(incomplete)
        // A client cannot ask voters that are no brokers, so their loss looks like an election that may yet succeed.
        const mayBeMissing = (id: number) => isMissing(id) || !outage.brokers.includes(id)
        if (!isOverdue || isShown || !lacksMajority(outage, mayBeMissing)) return
        isShown = true
        warn(`still waiting for an election. The broker last knew this:\n${known(outage).trimEnd()}`)
      }
      answer.then(resolve, reject)
    })
  } catch (error) {
    if (watch.outage === undefined || (error !== incomplete && !isPassing(error))) throw error
    process.stdout.write(known(watch.outage))
    throw incomplete
  } finally {
    timer.cancel()
    watch.onOutage = undefined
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
