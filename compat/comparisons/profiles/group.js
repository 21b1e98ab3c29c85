import { setTimeout as sleep } from 'node:timers/promises'
import { buildBatch } from '../../../protocol/records/build.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { alterConfigs } from '../../../src/tools/client/configs.ts'
import { offsetsOfGroup } from '../../../src/tools/client/group-offsets.ts'
import { deleteGroups, describeGroup } from '../../../src/tools/client/groups.ts'
import { checkAll } from '../../../src/tools/client/outcomes.ts'
import { produceBatch } from '../../../src/tools/client/produce.ts'
import { addPartitions, createTopics, deleteTopics } from '../../../src/tools/client/topics.ts'
import { CLIENTS } from './clients.js'

const POLL_MS = 500
const LIMIT_MS = Number(process.env.LIMIT_SECONDS ?? 240) * 1000

/** The members of one client in one scenario, with their topic. Group and topic have the same name. */
export class Group {
  client
  protocol
  #world
  #name
  #members = []
  #written = []
  #ends = []
  #owners = []

  constructor(world, client) {
    this.#world = world
    this.client = client
    this.protocol = CLIENTS[client].protocol
    this.#name = client.replace('/', '-')
  }

  async createTopic(partitions) {
    const { admin } = this.#world
    checkAll(await createTopics(admin, [{ name: this.#name, partitions }]))
    this.#ends = Array(partitions).fill(0)
    await this.until('its topic is known', async () => (await admin.topics([this.#name])).length > 0)
    if (this.protocol !== 'share') return
    const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
    checkAll(await alterConfigs(admin, [{ resourceType: RESOURCE.GROUP, resourceName: this.#name, configs }]))
  }

  async deleteTopic() {
    checkAll(await deleteTopics(this.#world.admin, [this.#name]))
  }

  /** Asks until the coordinator deletes the group. */
  untilDeleted() {
    return this.until('the group is deleted', async () => {
      const [{ errorCode }] = await deleteGroups(await this.#coordinator(), [this.#name])
      return errorCode === 0
    })
  }

  async addPartition() {
    await addPartitions(this.#world.admin, this.#name, this.#ends.push(0))
  }

  /** @param options.isAlone whether the member gets a process of its own */
  start(mode = 'plain', { isAlone = false } = {}) {
    const host = this.#world.host(CLIENTS[this.client].program, isAlone)
    this.#members.push(host.start(this.client, this.#world.bootstrap, this.#name, mode))
    return this.#members.at(-1)
  }

  /** Writes one record to each of the partitions. */
  async write(partitions = this.#ends.keys()) {
    for (const partition of partitions) {
      const value = `record-${this.#written.length}`
      const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.from(value) }] })
      await this.until('its partition has a leader', async () => {
        const leader = await this.#world.admin.broker(1)
        return (await produceBatch(leader, { topic: this.#name, partition, records }, { acks: -1 })).errorCode === 0
      })
      this.#written.push(value)
      this.#ends[partition]++
    }
  }

  untilRead() {
    return this.until('all records are read', () => this.#written.every((value) => this.#read.includes(value)))
  }

  /** Writes to each partition, and waits until the records are read and committed. */
  async pass() {
    await this.write()
    await this.untilRead()
    await this.until('all records are committed', async () => {
      const group = { groupId: this.#name, type: this.protocol }
      const offsets = await offsetsOfGroup(await this.#coordinator(), group)
      // A share group stores its start offset later than its acknowledgements.
      const isAt = (end, { offset, lag }) => offset === end || lag === 0
      return this.#ends.every((end, at) => offsets.some((one) => one.partition === at && isAt(end, one)))
    })
  }

  /** Waits until the members have these numbers of partitions, in ascending order. */
  untilOwned(...counts) {
    return this.until(`the members own ${counts.join(' and ')} partitions`, async () => {
      await this.noteOwners()
      return this.#owners.join() === counts.join()
    })
  }

  async noteOwners() {
    const { state, members } = await describeGroup(await this.#coordinator(), this.#name)
    this.#owners = state === 'Stable' ? members.map(({ partitions }) => partitions.length).sort() : []
  }

  /** An error counts as a no, since a new broker refuses requests until it has loaded its coordinators. */
  async until(what, isSo) {
    const endMs = Date.now() + LIMIT_MS
    let last
    while (Date.now() < endMs) {
      try {
        if (await isSo()) return
      } catch (error) {
        last = error
      }
      const crash = this.#members.map(({ host }) => host.crash).find((text) => text !== undefined)
      if (crash !== undefined) throw new Error(`the members' process has ended: ${crash}`)
      await sleep(POLL_MS)
    }
    throw new Error(`not within ${LIMIT_MS / 1000} s: ${what}${last ? ` (${last.message})` : ''}`)
  }

  get outcome() {
    const read = this.#read
    return {
      unread: this.#written.filter((value) => !read.includes(value)),
      twice: this.#written.filter((value) => read.indexOf(value) !== read.lastIndexOf(value)),
      errors: [...new Set(this.#members.flatMap(({ said }) => said('error')))],
      isAnyExpelled: this.#world.proxy.expelling.has(this.#name),
      owners: this.#owners,
    }
  }

  get #read() {
    return this.#members.flatMap(({ said }) => said('read'))
  }

  #coordinator() {
    return this.#world.admin.coordinator(this.#name)
  }
}
