import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import type { RemoteSegment } from '../../../src/tiered/metadata/catalog.ts'
import { addNodes } from '../cluster.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import { History } from '../history.ts'
import { finished, finishedWithStalls } from '../phases.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import { Workload } from '../workload.ts'
import type { World } from '../world.ts'
import { Ledger } from './ledger.ts'
import { planTiered, TIERED } from './plan.ts'
import { STORE_FAULTS } from './store-faults.ts'

const INCIDENTS_IN_A_RUN = 3
const TOPICS = [
  { name: 'wide', numPartitions: 3, replicationFactor: 3 },
  { name: 'single', numPartitions: 1, replicationFactor: 1 },
]

/**
 * Tests this promise: one intact copy is enough, on a disk or in the store. Only what has none is lost, no stored offset
 * is given out again, and deleted records stay deleted.
 */
export async function runLosses(world: World): Promise<History> {
  const { random } = world
  let plan = planTiered(world)
  // The nodes of a dynamic quorum would have to be formatted anew.
  while (plan.isDynamic) plan = planTiered(world)
  addNodes(world, plan)
  const run = new Losses(world)
  await finished(world, 'topic creation', run.begin())
  for (let i = 0; i < INCIDENTS_IN_A_RUN && world.violation === undefined; i++) {
    const [name, happen] = random.pick(Object.entries(run.incidents))
    world.count(`incident: ${name}`)
    world.trace.note('nemesis', `incident: ${name}`, {})
    for (const [step, work] of [
      ['writes', () => run.write()],
      [name, happen],
      ['verification', () => run.verify()],
    ] as const)
      if (world.violation === undefined) await finishedWithStalls(world, step, work())
  }
  return new History()
}

class Losses {
  readonly #world: World
  readonly #admin: ClusterClient
  readonly #ledgers: readonly Ledger[]

  readonly incidents: Readonly<Record<string, () => Promise<void>>> = {
    'an object is damaged before its segment leaves the disks': async () => {
      const ledger = this.#world.random.pick(this.#ledgers)
      await this.#setLocalRetention(ledger.topic, '-2')
      await this.#world.sleep(500)
      const { logEndOffset } = (await ledger.leader()).replica.log
      await ledger.write(12)
      await this.#uploaded(ledger)
      this.#harm(ledger, (start) => start >= logEndOffset)
      if (this.#world.random.below(2) === 0) await this.#restart((await ledger.leader()).node)
      await this.#setLocalRetention(ledger.topic, '1')
      await this.#offloaded(ledger)
    },

    'the only copy is damaged, and given up': async () => {
      const ledger = this.#world.random.pick(this.#ledgers)
      await this.#offloaded(ledger)
      const { localLogStartOffset } = (await ledger.leader()).replica.log
      const harmed = this.#harm(ledger, (_, end) => ledger.start < end && end <= localLogStartOffset)
      for (let isDone = false; !isDone; await this.#world.sleep(50)) {
        const { tiering } = (await ledger.leader()).node.components!.broker!
        const { topic, partition } = ledger
        const id = String(this.#world.time.monotonicMs())
        const round = (await tiering!.ask({ kind: 'accept-loss', id, reads: true, topic, partition })).scrub!
        while (round.isRunning) await this.#world.sleep(20)
        for (const { start, end } of round.losses) {
          const isHarmed = harmed !== undefined && harmed.startOffset <= start && end <= harmed.endOffset + 1
          must(isHarmed, 'intact records are given up', () => `${topic}-${partition}: ${start} to ${end}`)
          ledger.excuse(start, end)
        }
        isDone = round.partitions.some(({ isLeader, failure }) => isLeader && failure === undefined)
      }
    },

    'the only replica is lost': async () => {
      const ledger = this.#ledgers.at(-1)!
      const { node, replica } = await ledger.leader()
      ledger.excuse(replica.log.tiering.uploadedEnd())
      await this.#restart(node, () => node.disk.removeTree(replica.log.dir))
      await ledger.write(5)
    },

    'all disks are lost, and the topics restored': async () => {
      const { nodes, random, bucket } = this.#world
      for (const ledger of this.#ledgers) await this.#uploaded(ledger)
      for (const ledger of this.#ledgers) await ledger.write(random.below(6))
      for (const ledger of this.#ledgers) ledger.excuse((await ledger.leader()).replica.log.tiering.uploadedEnd())
      for (const node of nodes) node.kill('written')
      for (const node of nodes) node.replaceDisk()
      bucket.faults = STORE_FAULTS[random.pick(['healthy', 'healthy', 'slow'] as const)](random.fork())
      if (random.below(2) === 0) {
        const node = await this.#booted()
        const isListing = () => node.components?.loader.image.topics.byName.size
        const interrupted = this.#restore(node).catch(() => {})
        while (!isListing()) await this.#world.sleep(5)
        await Promise.race([interrupted, this.#world.sleep(random.below(150))])
        for (const one of nodes) one.kill('written')
        this.#world.count('restores: interrupted')
      }
      await this.#restore(await this.#booted())
      bucket.faults = STORE_FAULTS.healthy(random.fork())
      for (const ledger of this.#ledgers) await ledger.write(2)
    },
  }

  constructor(world: World) {
    const admin = new Workload(world, []).client('operator')
    this.#world = world
    this.#admin = admin
    this.#ledgers = TOPICS.flatMap(({ name, numPartitions: length }) =>
      Array.from({ length }, (_, partition) => new Ledger(world, admin, name, partition)),
    )
  }

  async begin(): Promise<void> {
    const node = await this.#booted()
    const configs = Object.entries({ ...TIERED, 'local.retention.bytes': '1' }).map(([name, value]) => ({
      name,
      value,
    }))
    const topics = TOPICS.map((topic) => ({ ...topic, configs, assignments: [] }))
    this.#world.bucket.faults = STORE_FAULTS.healthy(this.#world.random.fork())
    for (
      ;
      !TOPICS.every(({ name }) => node.components!.loader.image.topics.byName.has(name));
      await this.#world.sleep(50)
    )
      await attempt(() =>
        this.#admin.request({ host: node.host, port: 9092 }, API_KEY.CREATE_TOPICS, { topics, timeoutMs: 1000 }),
      )
  }

  /** Writes through a change of leaders, so that stored segments overlap. */
  async write(): Promise<void> {
    const { random, nodes } = this.#world
    for (const ledger of this.#ledgers) await ledger.write(2 + random.below(6))
    if (random.below(3) === 0) await this.#restart(random.pick(nodes))
    for (const ledger of this.#ledgers) await ledger.write(2 + random.below(6))
    const trimmed = random.pick(this.#ledgers)
    await this.#uploaded(trimmed)
    if (random.below(2) === 0)
      await trimmed.deleteBelow(random.below((await trimmed.leader()).replica.highWatermark + 1))
  }

  async verify(): Promise<void> {
    for (const ledger of this.#ledgers) await ledger.verify()
  }

  async #booted(): Promise<SimNode> {
    const { nodes, random } = this.#world
    for (; !nodes.every(({ state }) => state === 'up'); await this.#world.sleep(20))
      for (const node of nodes) node.boot()
    return random.pick(nodes)
  }

  async #restart(node: SimNode, meanwhile?: () => void): Promise<void> {
    node.kill('written')
    meanwhile?.()
    await this.#booted()
  }

  async #restore({ components }: SimNode): Promise<void> {
    await components!.broker!.tiering!.restore({ owner: undefined, acceptsLoss: false, async prepare() {} })
  }

  async #setLocalRetention(resourceName: string, value: string): Promise<void> {
    const configs = [{ name: 'local.retention.bytes', configOperation: 0, value }]
    const body = { resources: [{ resourceType: RESOURCE.TOPIC, resourceName, configs }], validateOnly: false }
    const ask = () =>
      attempt(() => this.#admin.request({ host: 'n1', port: 9092 }, API_KEY.INCREMENTAL_ALTER_CONFIGS, body))
    while ((await ask())?.responses[0]?.errorCode !== ErrorCode.NONE) await this.#world.sleep(50)
  }

  async #uploaded(ledger: Ledger): Promise<void> {
    for (; ; await this.#world.sleep(50)) {
      const { log } = (await ledger.leader()).replica
      if (log.tiering.uploadedEnd() >= log.segments.at(-1)!.baseOffset) return
    }
  }

  async #offloaded(ledger: Ledger): Promise<void> {
    while ((await ledger.leader()).replica.log.segments.length > 1) await this.#world.sleep(50)
  }

  /** Flips a bit in an object of a segment, cuts it, or removes it. */
  #harm({ topic, partition }: Ledger, isWanted: (start: number, end: number) => boolean) {
    const { bucket, random } = this.#world
    const all = [...bucket.objects].flatMap(([key, bytes]) => {
      if (!key.startsWith(`${topic}-${partition}-`) || !key.endsWith('.rsm-manifest')) return []
      const segment: Pick<RemoteSegment, 'startOffset' | 'endOffset'> = JSON.parse(
        String(bytes),
      ).remoteLogSegmentMetadata
      return isWanted(segment.startOffset, segment.endOffset + 1)
        ? { ...segment, stem: key.replace(/\.[\w-]+$/, '') }
        : []
    })
    if (all.length === 0) return undefined
    const segment = random.pick(all)
    const key = segment.stem + random.pick(['.log', '.log', '.log', '.snapshot'])
    const bytes = bucket.objects.get(key)!
    const how = bytes.length === 0 ? 'removed' : random.pick(['flipped', 'flipped', 'cut', 'removed'])
    if (how === 'flipped') bytes[random.below(bytes.length)]! ^= 1 << random.below(8)
    else if (how === 'cut') bucket.objects.set(key, bytes.subarray(0, random.below(bytes.length)))
    else bucket.objects.delete(key)
    this.#world.count(`objects: ${how}`)
    return segment
  }
}
