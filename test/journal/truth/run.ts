import { setTimeout as pause } from 'node:timers/promises'
import { type RunningCluster, startCluster } from '../../../src/index.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { until } from '../../until.ts'
import { NOISE, NOISE_TOPIC } from '../flood.ts'
import { HAS_KCAT, Kafkajs, Kcat, type Service, TOPIC } from './consumers.ts'

export const PARTITIONS = 2
export const PATIENT = { timeoutMs: 60_000 }
/** After a failure a consumer may never catch up. What a trace says must be true at any time, so the run goes on. */
const GIVE_UP_MS = 3000

const CONFIG = {
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 1,
  'transaction.state.log.min.isr': 1,
  'min.insync.replicas': 1,
  'unclean.leader.election.enable': true,
  'auto.create.topics.enable': false,
}

/** A cluster with three services. In a healthy run nothing fails, and each service has its own client id. */
export class Run {
  readonly random: SeededRandom
  readonly isHealthy: boolean
  readonly brokers: number
  readonly services: readonly Service[]
  cluster!: RunningCluster
  #written = 0

  constructor(seed: number) {
    const random = new SeededRandom(seed)
    this.random = random
    this.isHealthy = seed % 3 === 0
    this.brokers = 1 + random.below(2)
    const hasIds = this.isHealthy || random.below(2) === 0
    this.services = ['audit', 'billing', 'mail'].map((groupId) => {
      const isKcat = random.below(4) === 0 && HAS_KCAT
      return {
        groupId,
        clientId: hasIds ? `${groupId}-app` : undefined,
        library: isKcat ? 'kcat' : 'kafkajs',
        fromBeginning: random.below(2) === 0 || (isKcat && this.isHealthy),
        readUncommitted: random.below(3) === 0,
        members: [],
        handled: new Set(),
        arrived: new Set(),
      }
    })
  }

  async start(): Promise<void> {
    const { brokers, isHealthy } = this
    const topics = { [TOPIC]: PARTITIONS, [NOISE]: NOISE_TOPIC }
    const config = { ...CONFIG, 'broker.session.timeout.ms': isHealthy ? 60_000 : 3000 }
    this.cluster = await startCluster({ brokers, controllers: brokers - 1, topics, config, logLevel: 'error' })
    await this.write()
    await Promise.all(this.services.map((service) => this.join(service)))
  }

  async stop(): Promise<void> {
    for (const { members } of this.services) for (const member of members) member.kill()
    await this.cluster.stop()
  }

  newRecords(): { key: string; value: string; partition: number }[] {
    const next = () => ({
      key: `key ${this.random.below(8)}`,
      value: `<record ${this.#written++}>`,
      partition: this.random.below(PARTITIONS),
    })
    return Array.from({ length: 1 + this.random.below(4) }, next)
  }

  async write(): Promise<void> {
    await this.cluster.produce(TOPIC, this.newRecords())
  }

  async join(service: Service): Promise<void> {
    service.members.push(this.#newMember(service))
    await this.#rebalanced(service)
  }

  async leave(service: Service): Promise<void> {
    const member = service.members.shift()
    await (this.isHealthy ? member?.stop() : Promise.race([member?.stop(), pause(GIVE_UP_MS)]))
    member?.kill()
    await this.#rebalanced(service)
  }

  /** Replaces the consumers that have crashed, and returns whether all have caught up. */
  async settle(): Promise<boolean> {
    for (const service of this.services)
      for (const [at, member] of service.members.entries())
        if (member.hasEnded) service.members[at] = this.#newMember(service)
    const members = this.services.flatMap(({ members }) => members).filter((one) => one instanceof Kafkajs)
    for (const member of members) member.mark()
    const running = [1, 2].slice(0, this.brokers).filter((id) => this.cluster.node(id).isRunning).length
    const isSettled = () => members.every((one) => one.hasEnded || one.isHanging || one.hasCaughtUp(running))
    const startMs = performance.now()
    await until(() => isSettled() || (!this.isHealthy && performance.now() - startMs > GIVE_UP_MS))
    return isSettled()
  }

  async #rebalanced({ groupId, members }: Service): Promise<void> {
    if (this.isHealthy && members.length > 0)
      await this.cluster.waitForGroup(groupId, { members: members.length, ...PATIENT })
  }

  #newMember(service: Service): Kafkajs | Kcat {
    return new (service.library === 'kcat' ? Kcat : Kafkajs)(this.cluster.bootstrapServers, service)
  }
}
