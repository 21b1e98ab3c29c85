// Loaded only by a node or a command that uses TLS.
import type { Server } from 'node:http'
import type { Logger } from '../base/logger.ts'
import { NetworkError, type TlsClient, type TlsContext, type TlsServer } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import { secureContextOf, serveHttps } from '../base/system/tls.ts'
import type { Timer } from '../base/time.ts'
import type { ListenerTls } from '../net/server.ts'
import { ANONYMOUS, type Principal, userPrincipal } from '../security/principal.ts'
import { type TlsConfig, tlsConfig } from '../security/tls/config.ts'
import { subjectOf } from '../security/tls/distinguished-name.ts'
import { type PrincipalRules, parsePrincipalRules } from '../security/tls/principal-rules.ts'
import { checksHostName, tlsContext, tlsSettings } from '../security/tls/settings.ts'
import { isTrustedBy, problemOfChange, problemOfValidity } from '../security/tls/store-checks.ts'
import { StoreReader, type Stores } from '../security/tls/stores.ts'
import { TlsConfigError } from '../security/tls/tls-config-error.ts'
import { ConfigError } from './config/config.ts'
import { ADMIN_LISTENER, type TlsUse } from './config/tls-uses.ts'

/** Interval at which the files of the stores are checked for changes. */
const WATCH_MS = 1000
/** The longest time that a Java client gives a connection (socket.connection.setup.timeout.max.ms). */
const HANDSHAKE_MS = 30_000
const DISTRUST = 'the trust store does not trust the certificate in the key store, so nodes would refuse each other'

type Texts = ReadonlyMap<string, string>

/** Settings and stores of one listener at one time. */
interface Loaded {
  readonly config: TlsConfig
  readonly stores: Stores
  readonly rules: PrincipalRules
  readonly client: TlsContext
  /** Undefined if this node only connects to the listener. */
  readonly server: TlsContext | undefined
  readonly checksHostName: boolean
}

export interface NodeTlsOptions {
  readonly system: Pick<System, 'disk' | 'timers' | 'clock'>
  readonly logger: Logger
  /** Settings of file, environment and flags. */
  readonly given: Texts
  readonly uses: readonly TlsUse[]
}

/**
 * TLS of a node: for its listeners, and for its connections to other nodes. Stores are replaced when their files or
 * their dynamic configs change (KIP-226). Open connections stay, and a store that fails a check is not used.
 */
export class NodeTls {
  readonly #options: NodeTlsOptions
  readonly #reader: StoreReader
  readonly #loaded = new Map<string, Loaded>()
  /** State of each listener's files when they were last read, successfully or not. */
  readonly #stamps = new Map<string, string>()
  /** Wall clock from which a certificate that was refused as too early is valid, by listener. */
  readonly #validFromMs = new Map<string, number>()
  #dynamic: Texts = new Map()
  #timer: Timer | undefined

  /** @throws ConfigError */
  constructor(options: NodeTlsOptions) {
    this.#options = options
    this.#reader = new StoreReader(options.system.disk)
    for (const use of options.uses) {
      const loaded = orConfigError(`Listener ${use.name}: `, () => {
        const config = this.#settings(use, this.#dynamic)
        this.#stamps.set(use.name, this.#reader.stamp(config))
        return this.#load(use, config)
      })
      this.#loaded.set(use.name, loaded)
      const problem = this.#problemOfUse(use, loaded)
      if (problem !== undefined) options.logger.warn(`listener ${use.name}: ${problem}`)
    }
    this.#watch()
  }

  /** Returns undefined for a listener without TLS. */
  listener(name: string): ListenerTls | undefined {
    const use = this.#options.uses.find((each) => each.name === name && each.listens)
    if (use === undefined) return undefined
    const current = () => this.#loaded.get(name)!
    const server: TlsServer = {
      context: () => current().server!,
      get clientAuth() {
        return current().config['ssl.client.auth']
      },
      timeoutMs: HANDSHAKE_MS,
    }
    return {
      server,
      principalOf: (certificate) => (use.namesClients ? principalOf(current(), certificate) : ANONYMOUS),
    }
  }

  /** Returns how this node connects to a listener of other nodes; undefined for a listener without TLS. */
  client(name: string | undefined): TlsClient | undefined {
    if (name === undefined || !this.#loaded.has(name)) return undefined
    const current = () => this.#loaded.get(name)!
    return {
      context: () => current().client,
      get checksHostName() {
        return current().checksHostName
      },
    }
  }

  /** Returns the user that this node is to other nodes with the same settings, if its certificate decides that. */
  ownUser(name: string | undefined): string | undefined {
    const loaded = this.#loaded.get(name ?? '')
    const certificate = loaded?.stores.identities[0]?.chain[0].raw
    if (loaded === undefined || certificate === undefined) return undefined
    // A node without this listener does not know whether the others ask for a certificate.
    if (loaded.server !== undefined && loaded.config['ssl.client.auth'] === 'none') return undefined
    return loaded.rules(subjectOf(certificate))
  }

  /** Makes a server of src/http serve HTTPS. Returns a function that ends its handshakes. */
  secureHttp(http: Server): () => void {
    return serveHttps(http, this.listener(ADMIN_LISTENER)!.server, (from, problem) =>
      // Without the port, so that the logger counts the repetitions.
      this.#options.logger.warn(`TLS handshake failed: ${problem}`, { remote: from.host, listener: ADMIN_LISTENER }),
    )
  }

  /** Returns why these must not become the dynamic configs of this node. */
  problemOf(dynamic: Texts): string | undefined {
    for (const use of this.#options.uses) {
      const prefix = prefixOf(use)
      const names = [...dynamic.keys(), ...this.#dynamic.keys()]
      if (!names.some((name) => name.startsWith(prefix) || name.startsWith('ssl.'))) continue
      try {
        const before = this.#loaded.get(use.name)!
        const after = this.#load(use, this.#settings(use, dynamic))
        if (isSame(before, after)) continue
        this.#checkChange(use, before, after)
        const isCompatible = isTrustedBy(before.stores, after.stores) && isTrustedBy(after.stores, before.stores)
        if (use.isBetweenNodes && !isCompatible)
          return `Listener ${use.name}: nodes with the old and the new stores would refuse each other; first trust both CAs.`
      } catch (error) {
        if (!(error instanceof TlsConfigError)) throw error
        return `Listener ${use.name}: ${error.message}.`
      }
    }
    return undefined
  }

  /** @param isStarting as in Apache Kafka, keys other than those of the stores take effect only at a start */
  apply(dynamic: Texts, isStarting: boolean): void {
    this.#dynamic = dynamic
    for (const use of this.#options.uses) this.#reload(use, isStarting)
  }

  close(): void {
    this.#timer?.cancel()
  }

  #watch(): void {
    this.#timer = this.#options.system.timers.after(WATCH_MS, () => {
      for (const use of this.#options.uses) {
        const { config } = this.#loaded.get(use.name)!
        const isDue = this.#options.system.clock.wallMs() >= (this.#validFromMs.get(use.name) ?? Number.NaN)
        if (isDue || this.#reader.stamp(config) !== this.#stamps.get(use.name)) this.#reload(use, false)
      }
      this.#watch()
    })
  }

  #reload(use: TlsUse, isStarting: boolean): void {
    const { logger, system } = this.#options
    this.#validFromMs.delete(use.name)
    const before = this.#loaded.get(use.name)!
    this.#stamps.set(use.name, this.#reader.stamp(before.config))
    try {
      const wanted = this.#settings(use, this.#dynamic)
      const config = isStarting ? wanted : withStoresOf(wanted, before.config)
      const stamp = this.#reader.stamp(config)
      const after = this.#load(use, config)
      const isNew = !isSame(before, after)
      const validFromMs = Date.parse(after.stores.identities[0]?.chain[0].validFrom ?? '')
      if (validFromMs > system.clock.wallMs()) this.#validFromMs.set(use.name, validFromMs)
      if (isNew && !isStarting) this.#checkChange(use, before, after)
      this.#loaded.set(use.name, after)
      this.#stamps.set(use.name, stamp)
      const validTo = after.stores.identities[0]?.chain[0].validTo
      if (isNew) logger.info(`listener ${use.name} uses new TLS stores`, { validTo })
    } catch (error) {
      if (!(error instanceof TlsConfigError)) throw error
      logger.warn(`listener ${use.name} keeps its TLS stores: ${error.message}`)
    }
  }

  #settings(use: TlsUse, dynamic: Texts): TlsConfig {
    const texts = new Map([...this.#options.given, ...dynamic])
    if (!use.namesClients) texts.delete('ssl.client.auth')
    return tlsSettings(texts, prefixOf(use))
  }

  #load({ listens }: TlsUse, config: TlsConfig): Loaded {
    const stores = this.#reader.read(config)
    return {
      config,
      stores,
      rules: parsePrincipalRules(config['ssl.principal.mapping.rules']),
      client: usableContext(config, stores, 'client'),
      server: listens ? usableContext(config, stores, 'server') : undefined,
      checksHostName: checksHostName(config),
    }
  }

  #checkChange(use: TlsUse, before: Loaded, after: Loaded): void {
    const problem = problemOfChange(before.stores, after.stores, before.config) ?? this.#problemOfUse(use, after)
    if (problem !== undefined) throw new TlsConfigError(problem)
  }

  #problemOfUse({ isBetweenNodes }: TlsUse, { stores }: Loaded): string | undefined {
    const distrust = isBetweenNodes && !isTrustedBy(stores, stores) ? DISTRUST : undefined
    return problemOfValidity(stores, this.#options.system.clock.wallMs()) ?? distrust
  }
}

/** Returns the TLS of a client from the properties that Apache Kafka's tools take. @throws ConfigError */
export function clientTls(disk: System['disk'], properties: Readonly<Record<string, string>>): TlsClient {
  return orConfigError('', () => {
    const config = tlsSettings(new Map(Object.entries(properties)))
    const context = usableContext(config, new StoreReader(disk).read(config), 'client')
    return { context: () => context, checksHostName: checksHostName(config) }
  })
}

const prefixOf = ({ name }: TlsUse): string => `listener.name.${name.toLowerCase()}.`

const isSame = ({ client: one }: Loaded, { client: other }: Loaded): boolean =>
  one.chain === other.chain && one.trusted?.join() === other.trusted?.join()

function withStoresOf(wanted: TlsConfig, running: TlsConfig): TlsConfig {
  const ofStores = Object.entries(wanted).filter(([name]) => tlsConfig[name as keyof TlsConfig].needsRestart)
  return { ...running, ...Object.fromEntries(ofStores) }
}

/** Returns why the client has no principal, if no rule matches its certificate. */
function principalOf({ rules }: Loaded, certificate: Buffer | undefined): Principal | string {
  if (certificate === undefined) return ANONYMOUS
  let subject: string
  try {
    subject = subjectOf(certificate)
  } catch {
    return 'the subject of the certificate is not in DER'
  }
  const name = rules(subject)
  return name === undefined ? `no rule of ssl.principal.mapping.rules matches ${subject}` : userPrincipal(name)
}

function usableContext(config: TlsConfig, stores: Stores, side: 'client' | 'server'): TlsContext {
  const context = tlsContext(config, stores, side)
  try {
    secureContextOf(context)
  } catch (cause) {
    if (!(cause instanceof NetworkError)) throw cause
    throw new TlsConfigError(`OpenSSL refuses the stores or ssl.cipher.suites: ${cause.message}`, { cause })
  }
  return context
}

function orConfigError<T>(where: string, read: () => T): T {
  try {
    return read()
  } catch (cause) {
    if (!(cause instanceof TlsConfigError)) throw cause
    throw new ConfigError(`${where}${cause.message}.`, { cause })
  }
}
