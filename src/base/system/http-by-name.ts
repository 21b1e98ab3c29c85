// This file lets Node's HTTP clients follow a host name as Kafka connections do (ADR 34).
import type { Agent } from 'node:http'
import type net from 'node:net'
import { AddressChanged, connectByName, hasMoved, type Target } from './names.ts'

/** After a kept address has failed, the current look-up gets this long. */
const CURRENT_ADDRESS_MS = 2000

/** The errors of attempts at a kept address, and that attempt. */
const atKeptAddress = new WeakMap<object, Target>()

type Options = net.TcpNetConnectOpts

/**
 * Makes an agent connect through `connectByName`. Wrap its requests in `repeatIfMoved`.
 *
 * @param lookupMs the longest wait for a name's first address
 */
export function followingNames(agent: Agent, lookupMs: number): Agent {
  const create = agent.createConnection.bind(agent) as (options: Options) => net.Socket
  // The agent counts a socket only once it has it, so the socket is returned at once, and its look-up does the work.
  const createConnection = (options: Options): net.Socket => {
    const lookup: net.LookupFunction = (host, hints, done) => {
      const open = (target: Target) => {
        const connected = connectionOf(socket, target)
        target.lookup!(host, hints, done)
        return connected
      }
      connectByName({ host, port: options.port }, { timeoutMs: lookupMs }, open).catch((error) => socket.destroy(error))
    }
    const socket: net.Socket = create({ ...options, lookup })
    return socket
  }
  return Object.assign(agent, { createConnection })
}

const connectionOf = (socket: net.Socket, target: Target): Promise<void> =>
  new Promise((resolve, reject) => {
    if (socket.destroyed) return resolve()
    const failed = (error: Error) => target.keptAddresses && atKeptAddress.set(error, target)
    target.signal?.addEventListener('abort', reject)
    socket.prependOnceListener('error', failed)
    // The request hears of a failure from the socket itself.
    socket.once('close', () => resolve())
    socket.once('connect', () => {
      socket.removeListener('error', failed)
      resolve()
    })
  })

/** Repeats a request once if it has not connected because its host has another address by now. */
export async function repeatIfMoved<T>(send: () => Promise<T>): Promise<T> {
  try {
    return await send()
  } catch (error) {
    const kept = atKeptAddress.get(error as object)
    if (error instanceof AddressChanged || (kept && (await hasMoved(kept, CURRENT_ADDRESS_MS)))) return send()
    throw error
  }
}
