// This file is loaded only by a node or a command that uses TLS.
import type { X509Certificate } from 'node:crypto'
import type { Server } from 'node:http'
import type { CertificateEvidence, Mismatch } from '../../protocol/observations.ts'
import type { Logger } from '../base/logger.ts'
import { NetworkError, type PeerCheck, type TlsClient, type TlsContext, type TlsServer } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import { Scheduler } from '../base/scheduling/scheduler.ts'
import { secureContextOf, serveHttps } from '../base/system/tls.ts'
import type { ListenerTls } from '../net/server.ts'
import { ANONYMOUS, type Principal, userPrincipal } from '../security/principal.ts'
import {
  certificateName,
  peerCheck,
  problemOfSameNames,
  problemOfUsage,
  weaknessIn,
} from '../security/tls/certificate-problems.ts'
import { type TlsConfig, tlsConfig } from '../security/tls/config.ts'
import { subjectOf } from '../security/tls/distinguished-name.ts'
import { type PrincipalRules, parsePrincipalRules } from '../security/tls/principal-rules.ts'
import { checksHostName, problemOfHostNameCheck, tlsContext, tlsSettings } from '../security/tls/settings.ts'
import {
  firstToExpire,
  isTrustedBy,
  problemOfChange,
  problemOfKeyType,
  problemOfValidity,
} from '../security/tls/store-checks.ts'
import { StoreReader, type Stores } from '../security/tls/stores.ts'
import { TlsConfigError } from '../security/tls/tls-config-error.ts'
import { ConfigError } from './config/config.ts'
import { ADMIN_LISTENER, type TlsUse } from './config/tls-uses.ts'

/** The interval at which key store and trust store files are checked for changes. */
const WATCH_MS = 1000
/**
 * The time limit of a handshake. A Java client gives up after the same time (socket.connection.setup.timeout.max.ms).
 */
const HANDSHAKE_MS = 30_000
const DISTRUST = 'the trust store does not trust the certificate in the key store, so nodes would refuse each other'

type Texts = ReadonlyMap<string, string>
const NO_TEXTS: Texts = new Map()

/** The TLS settings, key store and trust store that are currently loaded for one listener. */
interface Loaded {
  readonly config: TlsConfig
  readonly stores: Stores
  readonly expiring: X509Certificate | undefined
  readonly rules: PrincipalRules
  readonly client: TlsContext
  /**
   * The TLS context for accepting connections on this listener. It is undefined if the listener exists only on other
   * nodes, and this node is just a client.
   */
  readonly server: TlsContext | undefined
  readonly checksHostName: boolean
  readonly checkClient: PeerCheck
  readonly checkServer: PeerCheck
}

export interface NodeTlsOptions {
  readonly system: Pick<System, 'disk' | 'timers' | 'clock' | 'random'>
  readonly logger: Logger
  /** The static settings, which come from the configuration file, environment variables and command-line flags. */
  readonly given: Texts
  /** The dynamic configs of this node, as far as its own disk has them. */
  readonly dynamic?: Texts
  readonly uses: readonly TlsUse[]
}

/**
 * Holds the TLS settings for a node's listeners and for its connections to other nodes. A key store or trust store is
 * reloaded when its file or its dynamic config changes (KIP-226). Existing connections stay open. If the new store is
 * invalid, the old one stays in use.
 */
export class NodeTls {
  readonly #options: NodeTlsOptions
  readonly #reader: StoreReader
  readonly #loaded = new Map<string, Loaded>()
  /**
   * For each listener, a fingerprint of its key store and trust store files, taken at the last attempt to read them.
   * When the fingerprint changes, the files are reloaded.
   */
  readonly #stamps = new Map<string, string>()
  /**
   * For each listener whose certificate is not valid yet, the time at which the certificate becomes valid. The
   * listener's key store and trust store are reloaded at that time.
   */
  readonly #validFromMs = new Map<string, number>()
  /** For each listener that keeps its old stores, why it has refused the new ones. */
  readonly #refusals = new Map<string, string>()
  /** The listeners that had no peers when their stores were last judged. */
  readonly #alone = new Set<TlsUse>()
  #dynamic: Texts
  #maySitOut = false
  readonly #scheduler: Scheduler

  /** Loads the key stores and trust stores of all TLS listeners. Throws a ConfigError if one cannot be used. */
  constructor(options: NodeTlsOptions) {
    this.#options = options
    this.#dynamic = options.dynamic ?? NO_TEXTS
    this.#scheduler = new Scheduler(options.system.timers)
    this.#reader = new StoreReader(options.system.disk)
    for (const use of options.uses) {
      const loaded = orConfigError(`Listener ${use.name}: `, () => this.#loadFirst(use))
      this.#loaded.set(use.name, loaded)
      const problem = this.#problemOfUse(use, loaded)
      if (problem !== undefined) options.logger.warn(`listener ${use.name}: ${problem}`)
      this.#warnOfStores(use, loaded)
    }
    this.#scheduler.every(WATCH_MS, () => this.#reloadChanged())
  }

  /** The static stores stand in for dynamic ones that cannot be used, since the cluster may have newer configs. */
  #loadFirst(use: TlsUse): Loaded {
    let first: TlsConfigError | undefined
    for (const dynamic of this.#dynamic.size > 0 ? [this.#dynamic, NO_TEXTS] : [NO_TEXTS]) {
      try {
        return this.#loadAndWatch(use, this.#settings(use, dynamic))
      } catch (error) {
        if (!(error instanceof TlsConfigError)) throw error
        first ??= error
      }
    }
    throw first
  }

  #loadAndWatch(use: TlsUse, config: TlsConfig): Loaded {
    const stamp = this.#reader.stamp(config)
    const loaded = this.#load(use, config)
    this.#stamps.set(use.name, stamp)
    return loaded
  }

  /**
   * Switches a listener from its dynamic settings to the static ones, or back, if those can be loaded. A starting node
   * cannot know which of them the quorum accepts, since the dynamic configs on its disk may be outdated.
   */
  tryOtherSettings(name: string | undefined): void {
    const use = this.#options.uses.find((each) => each.name === name)
    // Nodes that all switched at each call could keep opposite settings for ever, so a node may sit out one call.
    const sitsOut = this.#maySitOut && this.#options.system.random.below(2) === 0
    this.#maySitOut = !sitsOut
    if (use === undefined || sitsOut) return
    const running = JSON.stringify(this.#loaded.get(use.name)!.config)
    for (const [kind, dynamic] of Object.entries({ static: NO_TEXTS, dynamic: this.#dynamic })) {
      try {
        const config = this.#settings(use, dynamic)
        if (JSON.stringify(config) === running) continue
        this.#loaded.set(use.name, this.#loadAndWatch(use, config))
        this.#options.logger.info(`listener ${use.name} tries its ${kind} TLS settings to reach the quorum`)
        return
      } catch (error) {
        if (!(error instanceof TlsConfigError)) throw error
      }
    }
  }

  get certificates(): CertificateEvidence[] {
    const nowMs = this.#options.system.clock.wallMs()
    return [...this.#loaded].flatMap(([listener, { expiring }]) => {
      if (expiring === undefined) return []
      const [validFromMs, validToMs] = [Date.parse(expiring.validFrom), Date.parse(expiring.validTo)]
      return { listener, name: certificateName(expiring), validFromMs, validToMs, leftMs: validToMs - nowMs }
    })
  }

  get mismatches(): Mismatch[] {
    return this.#options.uses.flatMap((use): Mismatch | [] => {
      const refusal = this.#refusals.get(use.name)
      const problem = refusal ?? problemAmongNodes(use, this.#loaded.get(use.name)!)
      if (problem === undefined) return []
      return {
        kind: 'certificate-unusable',
        isUnsafe: !this.#validFromMs.has(use.name),
        summary: `Listener ${use.name}${refusal ? ' keeps its old TLS stores' : ''}: ${problem}.`,
        advice: `Correct the files before you restart a node${refusal ? ', because a start loads them as they are' : ''}.`,
      }
    })
  }

  /** Returns the server's TLS settings for a listener, or undefined for a listener without TLS. */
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
      checkPeer: (...peer) => current().checkClient(...peer),
    }
    return {
      server,
      principalOf: (certificate) => (use.namesClients ? principalOf(current(), certificate) : ANONYMOUS),
    }
  }

  /**
   * Returns the TLS client settings for connecting to the listener `name` of other nodes, or undefined if that listener
   * does not use TLS.
   */
  client(name: string | undefined): TlsClient | undefined {
    if (name === undefined || !this.#loaded.has(name)) return undefined
    const current = () => this.#loaded.get(name)!
    return {
      context: () => current().client,
      get checksHostName() {
        return current().checksHostName
      },
      checkPeer: (...peer) => current().checkServer(...peer),
    }
  }

  /**
   * Returns the user name that other nodes derive from this node's certificate on the listener `name`. The result
   * assumes that the other nodes have the same TLS settings as this node. Returns undefined if the certificate gives no
   * user name.
   */
  ownUser(name: string | undefined): string | undefined {
    const loaded = this.#loaded.get(name ?? '')
    const certificate = loaded?.stores.identities[0]?.chain[0].raw
    if (loaded === undefined || certificate === undefined) return undefined
    // If this node also accepts connections on the listener, assume that the other nodes have the same listener
    // settings. With ssl.client.auth=none, those nodes never ask for this node's certificate, so they cannot derive a
    // user name.
    if (loaded.server !== undefined && loaded.config['ssl.client.auth'] === 'none') return undefined
    return loaded.rules(subjectOf(certificate))
  }

  /** Adds TLS to an HTTP server, so that it serves HTTPS. Returns a function that cancels the pending handshakes. */
  secureHttp(http: Server): () => void {
    return serveHttps(http, this.listener(ADMIN_LISTENER)!.server, (from, problem) =>
      // The client's port is left out of the warning, so that the logger recognizes repeated failures from one host as
      // the same line.
      this.#options.logger.warn(`TLS handshake failed: ${problem}`, { remote: from.host, listener: ADMIN_LISTENER }),
    )
  }

  /**
   * Validates a proposed set of dynamic configs for this node. Returns the reason for refusing them, or undefined if
   * they are valid.
   */
  problemOf(dynamic: Texts): string | undefined {
    for (const use of this.#options.uses) {
      const prefix = prefixOf(use)
      const names = [...dynamic.keys(), ...this.#dynamic.keys()]
      if (!names.some((name) => name.startsWith(prefix) || name.startsWith('ssl.'))) continue
      try {
        const before = this.#loaded.get(use.name)!
        const after = this.#load(use, this.#settings(use, dynamic))
        const lostUsage = lostUsageOf(use, before, after)
        if (lostUsage !== undefined) throw new TlsConfigError(lostUsage)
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

  /**
   * Applies the dynamic configs. While the node is starting (`isStarting`), all TLS settings take effect. Later, only
   * key store and trust store settings take effect, as in Apache Kafka.
   */
  apply(dynamic: Texts, isStarting: boolean): void {
    this.#dynamic = dynamic
    for (const use of this.#options.uses) this.#reload(use, isStarting)
  }

  /** Call this when the registered brokers may have changed. A certificate that served one broker may not serve two. */
  brokersChanged(): void {
    for (const use of this.#alone) {
      if (!use.hasPeers?.()) continue
      this.#alone.delete(use)
      const problem = problemAmongNodes(use, this.#loaded.get(use.name)!)
      if (problem !== undefined) this.#options.logger.warn(`listener ${use.name}: ${problem}`)
    }
  }

  close(): void {
    this.#scheduler.stop()
  }

  #reloadChanged(): void {
    for (const use of this.#options.uses) {
      const { config } = this.#loaded.get(use.name)!
      const isDue = this.#options.system.clock.wallMs() >= (this.#validFromMs.get(use.name) ?? Number.NaN)
      if (isDue || this.#reader.stamp(config) !== this.#stamps.get(use.name)) this.#reload(use, false)
    }
  }

  #reload(use: TlsUse, isStarting: boolean): void {
    const { logger, system } = this.#options
    this.#validFromMs.delete(use.name)
    this.#refusals.delete(use.name)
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
      if (!isNew) return
      logger.info(`listener ${use.name} uses new TLS stores`, { validTo })
      this.#warnOfStores(use, after)
    } catch (error) {
      if (!(error instanceof TlsConfigError)) throw error
      this.#refusals.set(use.name, error.message)
      logger.warn(`listener ${use.name} keeps its TLS stores: ${error.message}`)
    }
  }

  #settings(use: TlsUse, dynamic: Texts): TlsConfig {
    const texts = new Map([...this.#options.given, ...dynamic])
    if (!use.namesClients) texts.delete('ssl.client.auth')
    return tlsSettings(texts, prefixOf(use))
  }

  #load({ listens, isBetweenNodes }: TlsUse, config: TlsConfig): Loaded {
    const stores = this.#reader.read(config)
    return {
      config,
      stores,
      expiring: firstToExpire(stores),
      rules: parsePrincipalRules(config['ssl.principal.mapping.rules']),
      client: usableContext(config, stores, 'client'),
      server: listens ? usableContext(config, stores, 'server') : undefined,
      checksHostName: !isBetweenNodes && problemOfHostNameCheck(config) ? true : checksHostName(config),
      checkClient: peerCheck(stores.trusted, 'client'),
      checkServer: peerCheck(stores.trusted, 'server'),
    }
  }

  /** Logs a warning if a key store or trust store is usable, but will keep some clients from connecting. */
  #warnOfStores(use: TlsUse, loaded: Loaded): void {
    const [{ name, isBetweenNodes }, { config, stores }] = [use, loaded]
    if (!use.hasPeers?.()) this.#alone.add(use)
    const verifiesPeers = isBetweenNodes || config['ssl.client.auth'] !== 'none'
    const problems = [
      problemOfHostNameCheck(config),
      problemOfKeyType(stores),
      problemAmongNodes(use, loaded),
      // Some OpenSSL versions load a weak certificate without an error, but peers may still refuse that certificate.
      !config['odradek.ssl.allow.weak.certificates'] && weaknessIn(stores.identities[0]?.chain ?? []),
      verifiesPeers && problemOfSameNames(stores.trusted ?? []),
    ]
    for (const problem of problems) if (problem) this.#options.logger.warn(`listener ${name}: ${problem}`)
  }

  #checkChange(use: TlsUse, before: Loaded, after: Loaded): void {
    const lostUsage = lostUsageOf(use, before, after)
    const problem =
      problemOfChange(before.stores, after.stores, before.config) ?? this.#problemOfUse(use, after) ?? lostUsage
    if (problem !== undefined) throw new TlsConfigError(problem)
  }

  #problemOfUse({ isBetweenNodes }: TlsUse, { stores }: Loaded): string | undefined {
    const distrust = isBetweenNodes && !isTrustedBy(stores, stores) ? DISTRUST : undefined
    return problemOfValidity(stores, this.#options.system.clock.wallMs()) ?? distrust
  }
}

/**
 * Returns the TLS settings of a client, read from the client properties that Apache Kafka's tools accept.
 *
 * @throws ConfigError if the properties are invalid, or name a key store or trust store that cannot be used
 */
export function clientTls(disk: System['disk'], properties: Readonly<Record<string, string>>): TlsClient {
  return orConfigError('', () => {
    const config = tlsSettings(new Map(Object.entries(properties)))
    const stores = new StoreReader(disk).read(config)
    const context = usableContext(config, stores, 'client')
    const checkPeer = peerCheck(stores.trusted, 'server')
    return { context: () => context, checksHostName: checksHostName(config), checkPeer }
  })
}

/** A node presents one certificate as a server and as a client. Its peers are assumed to have its settings. */
function problemAmongNodes({ hasPeers, listens }: TlsUse, { config, stores }: Loaded): string | undefined {
  if (!hasPeers?.()) return undefined
  const chain = stores.identities[0]?.chain ?? []
  const asClient = config['ssl.client.auth'] === 'none' ? undefined : problemOfUsage(chain, 'client')
  const problem = asClient ?? (listens ? problemOfUsage(chain, 'server') : undefined)
  return problem && `nodes would refuse each other, because ${problem}`
}

/** A change that is no worse than what runs is accepted. */
const lostUsageOf = (use: TlsUse, before: Loaded, after: Loaded): string | undefined =>
  problemAmongNodes(use, before) ? undefined : problemAmongNodes(use, after)

const prefixOf = ({ name }: TlsUse): string => `listener.name.${name.toLowerCase()}.`

const isSame = ({ client: one }: Loaded, { client: other }: Loaded): boolean =>
  one.chain === other.chain && one.trusted?.join() === other.trusted?.join()

function withStoresOf(wanted: TlsConfig, running: TlsConfig): TlsConfig {
  const ofStores = Object.entries(wanted).filter(([name]) => tlsConfig[name as keyof TlsConfig].needsRestart)
  return { ...running, ...Object.fromEntries(ofStores) }
}

/** Returns the principal of a client, or a message that says why no principal can be derived from its certificate. */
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
    const path = config['ssl.keystore.location']
    const store = path === null ? 'ssl.keystore.certificate.chain' : `ssl.keystore.location=${path}`
    const weakness = weaknessIn(stores.identities[0]?.chain ?? [], cause.message)
    const refusal = `OpenSSL refuses ${store}, the trust store or ssl.cipher.suites: ${cause.message}`
    throw new TlsConfigError(weakness === undefined ? refusal : `${store}: ${weakness}`, { cause })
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
