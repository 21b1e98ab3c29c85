import { ADDRCONFIG, lookup } from 'node:dns'
import net from 'node:net'
import { LookupError, NameResolver, SLOW } from '../name-resolver.ts'
import { type ConnectOptions, type HostPort, NetworkError } from '../network.ts'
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
  /** Set if the addresses are those of an earlier look-up. `signal` aborts when the name has others. */
  readonly keptAddresses?: readonly string[]
  readonly signal?: AbortSignal
}

/** An attempt at a name's last address has ended because the name has another one. */
export class AddressChanged extends NetworkError {
  constructor(host: string, cause: unknown) {
    super('EHOSTUNREACH', `${host} has a new address`, cause)
  }
}

/** Resolves the host, and lets `open` connect to it within the remaining time. */
export async function connectByName<Connected>(
  { host, port }: HostPort,
  { timeoutMs, currentAddressMs, onLookup }: ConnectOptions,
  open: (target: Target, timeoutMs: number) => Promise<Connected>,
): Promise<Connected> {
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
  const target = { host, port, lookup: asLookup(addresses) }
  if (problem === undefined) return open(target, leftMs)
  // An abandoned address may be silent until the timeout, while the host is long back at another one.
  const moved = new AbortController()
  const watch = systemResolver.watch(host, addresses, () => moved.abort())
  try {
    return await open({ ...target, signal: moved.signal, keptAddresses: addresses }, leftMs)
  } catch (error) {
    if (moved.signal.aborted) throw new AddressChanged(host, error)
    throw problem !== SLOW && isUnanswered(error) ? new LookupError(host, problem) : error
  } finally {
    watch.cancel()
  }
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof NetworkError && ['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH'].includes(error.code)

/** Waits for a current look-up, and returns whether it has an address that the attempt has not tried. */
export const hasMoved = ({ host, keptAddresses = [] }: Target, timeoutMs: number): Promise<boolean> =>
  systemResolver.resolve(host, { timeoutMs, needsCurrent: true }).then(
    ({ addresses }) => addresses.some((address) => !keptAddresses.includes(address)),
    () => false,
  )

const asLookup =
  (addresses: readonly string[]): net.LookupFunction =>
  (_host, { all }, done) => {
    const found = addresses.map((address) => ({ address, family: net.isIP(address) }))
    void Promise.resolve().then(() => (all ? done(null, found) : done(null, found[0]!.address, found[0]!.family)))
  }
