import { appendFileSync } from 'node:fs'
import { DiskError } from '../../../src/base/disk.ts'
import { canonicalAddress } from '../../../src/base/ip-address.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { createLogger } from '../../../src/base/system/logger.ts'
import { systemClock } from '../../../src/base/system/time.ts'
import { topicConfig } from '../../../src/log/topic-config.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { brokerConfig } from '../../../src/node/config/config.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { nodeMetrics } from '../../../src/node/metrics/node-metrics.ts'
import { Node } from '../../../src/node/node.ts'
import { AddressLimits } from '../../../src/quota/address-limits.ts'
import { limitsOf, namesOfMeter } from '../../../src/quota/limits.ts'
import { withPrincipals } from './principals.js'
import { withStoreCalls } from './store-calls.js'

const pick = (object, ...keys) => object && Object.fromEntries(keys.map((key) => [key, object[key]]))

/** A node of a test, across its restarts. The stand-ins in the JVM call these methods. */
export class HostedNode {
  #node
  #hasHalted = false
  #tell
  #awaitingPrincipal = []

  /** `tell` sends the JVM a message that answers no call. */
  constructor(tell) {
    this.#tell = tell
  }

  get #parts() {
    return this.#node?.components
  }

  async start(properties, jaasFile, principalPorts, logFile) {
    const sink = { write: (line) => appendFileSync(logFile, `node ${properties['node.id']} ${line}`) }
    const logger = createLogger({ level: process.env.LOG_LEVEL ?? 'info', sink })
    const environment = jaasFile ? { KAFKA_OPTS: `-Djava.security.auth.login.config=${jaasFile}` } : {}
    const setup = setUp({ file: properties, flags: {}, environment })
    const system = createSystem(setup.config.values)
    const network = withPrincipals(system.network, principalPorts, (port) => {
      this.#tell({ port })
      return new Promise((resolve) => this.#awaitingPrincipal.push(resolve))
    })
    const openObjectStore = withStoreCalls(system.openObjectStore, (storeCall) => this.#tell({ storeCall }))
    this.#node = new Node({ ...system, network, openObjectStore }, setup, logger, (error) => {
      logger.error(`the node halts: ${error.stack}`)
      this.#hasHalted = true
      void this.discard()
    })
    await this.#node.start()
  }

  admit(type, name) {
    this.#awaitingPrincipal.shift()?.({ type, name, tokenAuthenticated: false })
  }

  async stopBroker(handOver) {
    await this.#node?.stopBroker({ handOver })
  }

  async stop(handOver) {
    await this.stopBroker(handOver)
    await this.#node?.stop({ handOver })
  }

  /** The harness may have removed the directories already. */
  async discard() {
    await this.stop(false).catch(() => {})
  }

  hasHalted() {
    return this.#hasHalted
  }

  state() {
    if (!this.#parts) return undefined
    const { loader, quorum, broker } = this.#parts
    return {
      appliedOffset: loader.image.offset,
      endOffset: quorum.log.logEndOffset,
      leaderId: quorum.leader.id,
      epoch: quorum.epoch,
      brokerEpoch: broker?.lifecycle.epoch,
    }
  }

  configValue(key) {
    return brokerConfig[key]?.format(this.#parts.logs.config[key])
  }

  /** Returns the values in use of the keys that are set dynamically. A key without effect has the value that is set. */
  dynamicConfig() {
    if (!this.#parts) return {}
    const { configs } = this.#parts.loader.image
    const set = ['', String(this.#node.nodeId)].flatMap((name) => [...configs.of(RESOURCE.BROKER, name)])
    return Object.fromEntries(set.map(([key, value]) => [key, this.configValue(key) ?? value]))
  }

  groupConfig(group) {
    const { loader, live } = this.#parts
    const set = loader.image.configs.of(RESOURCE.GROUP, group)
    const { values } = live.effective.groupConfigs(loader.image, group)
    const inUse = (key, value) => (/^\d+$/.test(value) ? values[key] : value)
    return Object.fromEntries([...set].map(([key, value]) => [key, inUse(key, value)]))
  }

  partition(topic, index) {
    return pick(this.#parts?.broker.replicas.partition(topic, index), 'leader', 'isLeader', 'leaderEpoch', 'isr')
  }

  log(topic, index, isFuture) {
    const log = isFuture ? this.#parts?.logs.future(topic, index) : this.#parts?.logs.get(topic, index)
    if (!log || log.failure) return undefined
    const config = Object.entries(log.config).filter(([key, value]) => key in topicConfig && value !== null)
    return {
      ...pick(log, 'dir', 'logStartOffset', 'localLogStartOffset', 'logEndOffset', 'highWatermark'),
      ...pick(log, 'sizeBytes', 'compactedTo'),
      firstEpoch: log.epochs.entries[0],
      baseOffsets: log.segments.map(({ baseOffset }) => baseOffset),
      config: Object.fromEntries(config.map(([key, value]) => [key, topicConfig[key].format(value)])),
    }
  }

  isTiered() {
    return this.#parts?.broker.tiering !== undefined
  }

  roll(topic, index) {
    this.#parts.logs.get(topic, index).roll()
  }

  compact() {
    return this.#parts.logs.cleaner.compactNow()
  }

  checkpointHighWatermarks() {
    return this.#parts?.logs.checkpoints.writeIfRoom('highWatermark')
  }

  onlineDirs() {
    return this.#parts?.logs.dirs.filter(({ isOnline }) => isOnline).map(({ path }) => path)
  }

  failDir(path) {
    this.#parts.logs.failDir(path, new DiskError('EIO', 'the test has failed this directory'))
  }

  uncleanElections() {
    if (!this.#parts?.controller) return 0
    const metrics = nodeMetrics(this.#parts, { nodeId: this.#node.nodeId, partitions: false, nowMs: Date.now })
    return metrics.find(({ name }) => name.endsWith('uncleanleaderelections_total')).samples[0].value
  }

  clientQuota(key, user, clientId) {
    return limitsOf(this.#parts.loader.image.security.quotas, user, clientId)?.[key]?.perSecond
  }

  meter(kind, tags) {
    const side = /^(.*)Replication$/.exec(kind)?.[1].toLowerCase()
    if (side) return { 'byte-rate': this.#parts.broker.replicas.traffic[`${side}Quota`].byteRate }
    const nowMs = systemClock.monotonicMs()
    const found = this.#parts.quotas.meters[kind.toLowerCase()].list(nowMs).find(([key]) => {
      const { user, clientId } = namesOfMeter(key)
      return user === decodeURIComponent(tags.user) && clientId === tags['client-id']
    })
    return (
      found && { 'throttle-time': found[1].throttleTimes.average(nowMs), 'request-time': found[1].perSecond(nowMs) }
    )
  }

  isThrottled(side, topic, index) {
    const { replicas } = this.#parts.broker
    const partition = replicas.partition(topic, index)
    return partition !== undefined && replicas.traffic[`${side}Quota`].isListed(partition)
  }

  connectionRate(address) {
    const limits = new AddressLimits()
    for (const [key, values] of this.#parts.loader.image.security.quotas) limits.add(values, key)
    return limits.of(canonicalAddress(address)) ?? limits.of(null)
  }

  connectionCount(address) {
    return [...this.#parts.broker.server.connections].filter(({ remote }) => remote.host === address).length
  }
}
