import { ADDRCONFIG, lookup } from 'node:dns'
import net from 'node:net'
import { LookupError, NameResolver, SLOW } from '../name-resolver.ts'
import { type ConnectOptions, type HostPort, NetworkError, type Socket } from '../network.ts'
import { poolThreads } from './thread-pool.ts'
import { systemTimers } from './time.ts'

/** The resolver of this process. It uses getaddrinfo, and so the hosts file and the search domains. */
export const systemResolver: NameResolver = new NameResolver({
  timers: systemTimers,
  lookUp: (host) =>
    new Promise((resolve, reject) => {
      // These are the hints of net.connect.
      const hints = process.platform === 'win32' ? 0 : ADDRCONFIG
      lookup(host, { all: true, hints }, (error, found) =>
        error ? reject(error) : resolve(found.map(({ address }) => address)),
      )
    }),
  // libuv gives look-ups half of its pool.
  threads: () => Math.ceil(poolThreads() / 2),
})

/** The options of net.connect and tls.connect that say where to connect. */
export interface Target extends HostPort {
  readonly lookup?: net.LookupFunction
  readonly signal?: AbortSignal
}

/** Resolves the host, and lets `open` connect to it within the remaining time. */
export async function connectByName(
  { host, port }: HostPort,
  { timeoutMs, currentAddressMs, onLookup }: ConnectOptions,
  open: (target: Target, timeoutMs: number) => Promise<Socket>,
): Promise<Socket> {
  if (host === '' || net.isIP(host) !== 0) return open({ host, port }, timeoutMs)
  const startMs = performance.now()
  const needsCurrent = currentAddressMs !== undefined
  const { addresses, problem } = await systemResolver.resolve(host, {
    timeoutMs: currentAddressMs ?? timeoutMs,
    needsCurrent,
    // No name server is asked for this name, so its look-up can only have waited for a thread.
    onLookup: host === 'localhost' ? undefined : onLookup,
  })
  const leftMs = needsCurrent ? timeoutMs : Math.max(1, timeoutMs - Math.floor(performance.now() - startMs))
  const target = { host, port, lookup: asLookup(async () => addresses) }
  if (problem === undefined) return open(target, leftMs)
  // An abandoned address may be silent until the timeout, while the host is long back at another one.
  const moved = new AbortController()
  const watch = systemResolver.watch(host, addresses, () => moved.abort())
  try {
    return await open({ ...target, signal: moved.signal }, leftMs)
  } catch (error) {
    if (moved.signal.aborted) throw new NetworkError('EHOSTUNREACH', `${host} has a new address`, error)
    throw problem !== SLOW && isUnanswered(error) ? new LookupError(host, problem) : error
  } finally {
    watch.cancel()
  }
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof NetworkError && ['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH'].includes(error.code)

/** Returns the option `lookup` for Node's HTTP clients. */
export const httpLookup = (timeoutMs: number): net.LookupFunction =>
  asLookup(async (host) => (await systemResolver.resolve(host, { timeoutMs })).addresses)

const asLookup =
  (addressesOf: (host: string) => Promise<readonly string[]>): net.LookupFunction =>
  (host, { all }, done) =>
    void addressesOf(host).then(
      (addresses) => {
        const found = addresses.map((address) => ({ address, family: net.isIP(address) }))
        if (all) done(null, found)
        else done(null, found[0]!.address, found[0]!.family)
      },
      (error) => done(error, []),
    )
