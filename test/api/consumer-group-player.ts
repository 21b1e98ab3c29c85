import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import type { Test } from 'tap'
import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { ConsumerProtocolAssignment } from '../../protocol/group/consumer-protocol-assignment.ts'
import { ConsumerProtocolSubscription } from '../../protocol/group/consumer-protocol-subscription.ts'
import { decodeGroupRecord } from '../../protocol/group/index.ts'
import { batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import type { AnyMessage } from '../../protocol/schema/message.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { metadataHash, topicHash } from '../../src/coordinator/group/metadata-hash.ts'
import { type RequestOf, type ResponseOf, TestBroker, Wire } from './harness.ts'

type Options = Readonly<Record<string, string | undefined>>

/**
 * Handlers for additional commands in a test script, keyed by the command's first word. Each handler returns a
 * response.
 */
export type Commands = Readonly<
  Record<
    string,
    (wire: Wire, command: { groupId: string; memberId: string; epoch: number; options: Options }) => Promise<unknown>
  >
>

/** Rack of the broker. */
const RACK = 'north'
const OFFSETS_TOPIC = '__consumer_offsets'
/**
 * Matches the fields that hold timestamps or metadata log offsets. Their values would never equal Apache Kafka's, so
 * the transcript prints any positive value as `set`.
 */
const VARYING = /timestamp$|^version$/i

const CONFIG = { 'broker.rack': RACK, 'offsets.topic.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 }

/**
 * Replays the transcripts in the folder `name`, and checks that this broker produces the same responses and records as
 * Apache Kafka 4.4.0.
 * @param withDifferences adds the deliberate differences to a transcript
 */
export async function compareTranscripts(
  t: Test,
  name: string,
  commands: Commands,
  config: object,
  withDifferences = (text: string) => text,
): Promise<void> {
  const folder = new URL(`${name}/`, import.meta.url)
  // To record the expected responses again, start an empty Apache Kafka broker on 127.0.0.1 with the settings of the
  // `TestBroker` below. Then run the test with APACHE_KAFKA set to that broker's port.
  const kafkaPort = process.env.APACHE_KAFKA
  const wire = kafkaPort
    ? await Wire.open(Number(kafkaPort))
    : (await TestBroker.start(t, { config: { ...CONFIG, ...config } })).wire
  t.teardown(() => wire.close())
  const pause = async () => kafkaPort && setTimeout(1000)
  await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: 'any' })
  await pause()
  const player = new ConsumerGroupPlayer(wire, pause, commands)
  await player.play('no-group', ['topic orders 4', 'topic payments 1'])
  for (const file of readdirSync(folder)) {
    const expected = readFileSync(new URL(file, folder), 'utf8')
    const lines = expected.split('\n').flatMap((line) => (line.startsWith('> ') ? [line.slice(2)] : []))
    const found = await player.play(file, lines)
    if (kafkaPort) writeFileSync(new URL(file, folder), found)
    else t.equal(found, withDifferences(expected), file.replace('.txt', '').replaceAll('-', ' '))
  }
}

/**
 * Runs a test script against a broker and produces a transcript with these lines:
 * - `> command member epoch key=value` for each command
 * - `< ...` for its response
 * - `+ ...` for each record that it wrote to the offsets topic, which must have a single partition
 *
 * Partitions are written as `orders:0,1;payments:0`. Generated ids are replaced by names.
 */
class ConsumerGroupPlayer {
  readonly #wire: Wire
  readonly #topics = new Map<string, { topicId: string; partitions: number }>()
  /** Maps the name of each classic member in the test script to the member id that the broker gave it. */
  readonly #memberIds = new Map<string, string>()
  readonly #aliases = new Map<string, string>()
  readonly #afterTopicChange: () => Promise<unknown>
  readonly #commands: Commands
  #groupId = ''
  #nextOffset = 0

  /**
   * @param wire The connection to the broker under test.
   * @param afterTopicChange Awaited after a test script has changed a topic. It must resolve once the group coordinator
   * has learned of the change.
   */
  constructor(wire: Wire, afterTopicChange: () => Promise<unknown>, commands: Commands = {}) {
    this.#wire = wire
    this.#commands = commands
    this.#afterTopicChange = afterTopicChange
  }

  async play(groupId: string, commands: readonly string[]): Promise<string> {
    this.#groupId = groupId
    this.#memberIds.clear()
    this.#aliases.set(groupId, 'g')
    const lines: string[] = []
    for (const command of commands) {
      const words = command.split(' ')
      const [verb, name = '', number] = words.filter((word) => !word.includes('='))
      const options = Object.fromEntries(words.filter((word) => word.includes('=')).map((word) => word.split('=')))
      const response = await this.#run(verb!, name, Number(number), options)
      lines.push(
        `> ${command}`,
        ...(response ? [`< ${this.#text(response)}`] : []),
        ...(await this.#records(options.until)),
      )
    }
    return `${lines.join('\n')}\n`
  }

  #run(verb: string, name: string, epoch: number, options: Options): Promise<unknown> {
    const groupId = this.#groupId
    const memberId = this.#memberIds.get(name) ?? name.replace(/^-$/, '')
    const member = { groupId, memberId, groupInstanceId: options.instance ?? null, generationId: epoch }
    const named = partitionsOf(options.partitions)
    switch (verb) {
      case 'topic':
        return this.#setTopic(name, epoch)
      case 'await-topic':
        return this.#awaitTopic(name)
      case 'config':
        return this.#setConfig(name, options.value!)
      case 'beat':
        return this.#beat(name, memberId, epoch, options)
      case 'join':
        return this.#join(name, options)
      case 'sync': {
        const assignment = embedded(ConsumerProtocolAssignment, {
          assignedPartitions: named,
          userData: options.userData ? Buffer.from(options.userData) : null,
        })
        return this.#send(API_KEY.SYNC_GROUP, 3, { ...member, assignments: [{ memberId, assignment }] })
      }
      case 'heartbeat':
        return this.#send(API_KEY.HEARTBEAT, 3, member)
      case 'leave':
        return this.#send(API_KEY.LEAVE_GROUP, 3, { groupId, members: [member] })
      case 'commit': {
        const topics = named.map(({ topic, partitions }) => ({
          name: topic,
          partitions: partitions.map((partitionIndex) => ({
            partitionIndex,
            committedOffset: 7,
            committedMetadata: '',
          })),
        }))
        const request = { ...member, generationIdOrMemberEpoch: epoch, topics }
        return this.#send(API_KEY.OFFSET_COMMIT, Number(options.v ?? 9), request)
      }
      case 'fetch': {
        const group = { groupId, memberId: memberId || null, memberEpoch: epoch, topics: null }
        return this.#send(API_KEY.OFFSET_FETCH, 9, { groups: [group] })
      }
      case 'delete-offsets':
        return this.#send(API_KEY.OFFSET_DELETE, 0, {
          groupId,
          topics: [{ name, partitions: [{ partitionIndex: 0 }] }],
        })
      case 'describe':
        return this.#send(API_KEY.CONSUMER_GROUP_DESCRIBE, Number(options.v ?? 1), {
          groupIds: [groupId],
          includeAuthorizedOperations: true,
        })
      case 'describe-classic':
        return this.#send(API_KEY.DESCRIBE_GROUPS, 6, { groups: [groupId] })
      case 'list':
        return this.#send(API_KEY.LIST_GROUPS, 5, {}).then(({ groups }) =>
          groups.filter((one) => one.groupId === groupId),
        )
      case 'delete':
        return this.#send(API_KEY.DELETE_GROUPS, 2, { groupsNames: [groupId] })
      default:
        if (!this.#commands[verb]) throw new Error(`unknown command ${verb}`)
        return this.#commands[verb](this.#wire, { groupId, memberId, epoch, options })
    }
  }

  #send<Key extends ApiKey>(key: Key, version: number, body: RequestOf<Key>): Promise<ResponseOf<Key>> {
    return this.#wire.send(key, version, body)
  }

  /** Creates a topic or adds partitions to it, so that it has `count` partitions. A count of 0 deletes the topic. */
  async #setTopic(name: string, count: number): Promise<void> {
    const known = this.#topics.get(name)
    const timeoutMs = 10_000
    if (count === 0) {
      await this.#send(API_KEY.DELETE_TOPICS, 5, { topicNames: [name], timeoutMs })
      this.#topics.delete(name)
    } else if (known) {
      const topics = [{ name, count, assignments: null }]
      await this.#send(API_KEY.CREATE_PARTITIONS, 3, { topics, timeoutMs, validateOnly: false })
      known.partitions = count
    } else {
      const topics = [{ name, numPartitions: count, replicationFactor: 1, assignments: [], configs: [] }]
      const { topicId } = (await this.#send(API_KEY.CREATE_TOPICS, 7, { topics, timeoutMs })).topics[0]!
      this.#topics.set(name, { topicId, partitions: count })
      this.#aliases.set(topicId, `id-of-${name}`)
    }
    await this.#afterTopicChange()
  }

  /** Waits until the broker has created a topic, and returns its partition count. */
  async #awaitTopic(name: string): Promise<{ partitions: number }> {
    for (let tries = 0; tries < 20_000; tries++) {
      const { topics } = await this.#send(API_KEY.METADATA, 12, { topics: [{ name }], allowAutoTopicCreation: false })
      const { topicId, partitions } = topics[0]!
      if (partitions.length === 0) continue
      this.#topics.set(name, { topicId, partitions: partitions.length })
      await this.#afterTopicChange()
      return { partitions: partitions.length }
    }
    throw new Error(`topic ${name} was not created`)
  }

  async #setConfig(name: string, value: string): Promise<{ errorCode: number }> {
    const resources = [
      { resourceType: 32, resourceName: this.#groupId, configs: [{ name, configOperation: 0, value }] },
    ]
    const { responses } = await this.#send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })
    await this.#afterTopicChange()
    return { errorCode: responses[0]!.errorCode }
  }

  async #beat(name: string, memberId: string, memberEpoch: number, options: Options) {
    const { topics, regex = null, assignor = null, instance = null, rack = null } = options
    const { owned = memberEpoch === 0 ? '' : undefined, timeout = memberEpoch === 0 ? 60_000 : -1 } = options
    const byId = partitionsOf(owned).map(({ topic, partitions }) => ({
      topicId: this.#topics.get(topic)!.topicId,
      partitions,
    }))
    const response = await this.#send(API_KEY.CONSUMER_GROUP_HEARTBEAT, Number(options.v ?? 1), {
      groupId: this.#groupId,
      memberId,
      memberEpoch,
      instanceId: instance,
      rackId: rack,
      rebalanceTimeoutMs: Number(timeout),
      subscribedTopicNames: topics?.split(',').filter(Boolean) ?? null,
      subscribedTopicRegex: regex,
      serverAssignor: assignor,
      topicPartitions: owned === undefined ? null : byId,
    })
    if (name === '-' && response.memberId) this.#aliases.set(response.memberId, 'chosen')
    return response
  }

  async #join(name: string, options: Options) {
    const subscription = { topics: options.topics?.split(',') ?? [], ownedPartitions: partitionsOf(options.owned) }
    const metadata = options.topics ? embedded(ConsumerProtocolSubscription, subscription) : Buffer.from('?')
    const response = await this.#send(API_KEY.JOIN_GROUP, 7, {
      groupId: this.#groupId,
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 60_000,
      memberId: this.#memberIds.get(name) ?? '',
      groupInstanceId: options.instance ?? null,
      protocolType: options.type ?? 'consumer',
      protocols: [{ name: options.protocol ?? 'range', metadata }],
    })
    if (response.memberId !== '') {
      this.#memberIds.set(name, response.memberId)
      this.#aliases.set(response.memberId, name)
    }
    return response
  }

  /**
   * Returns the records that were added to the offsets topic since the last call. If `until` is given, it first waits
   * for a record whose type name contains that text.
   */
  async #records(until = ''): Promise<string[]> {
    const runs: { type: string; texts: string[] }[] = []
    let fetches = 0
    do {
      const partitions = [{ partition: 0, fetchOffset: this.#nextOffset, partitionMaxBytes: 1 << 20 }]
      const request = { maxWaitMs: until ? 1000 : 0, minBytes: 1, topics: [{ topic: OFFSETS_TOPIC, partitions }] }
      const { responses } = await this.#send(API_KEY.FETCH, 11, { ...request, forgottenTopicsData: [] })
      const found = [...batches(responses[0]!.partitions[0]!.records!)].flatMap((batch) => [...readRecords(batch)])
      for (const record of found) {
        this.#nextOffset = record.offset + 1
        const { type, key, value } = decodeGroupRecord(record.key!, record.value)!
        if (runs.at(-1)?.type !== type) runs.push({ type, texts: [] })
        runs.at(-1)!.texts.push(`+ ${type} ${this.#text(Object.values(key))} ${this.#text(value)}`)
      }
    } while (until && ++fetches < 10 && !runs.some(({ type }) => type.includes(until)))
    // Sort consecutive records of the same type, because Apache Kafka writes them in an arbitrary order.
    return runs.flatMap(({ texts }) => texts.sort())
  }

  #text(value: unknown, field = ''): string {
    if (Buffer.isBuffer(value)) return `0x${value.toString('hex')}`
    if (Array.isArray(value)) {
      const items = value.map((item) => this.#text(item))
      return `[${(typeof value[0] === 'object' ? items.sort() : items).join(' ')}]`
    }
    if (typeof value === 'object' && value !== null) {
      const fields = Object.entries(value).filter(([name, one]) => one !== null && name !== 'throttleTimeMs')
      return `{${fields.map(([name, one]) => `${name}=${this.#text(one, name)}`).join(' ')}}`
    }
    if (field === 'errorCode') return errorName(value as number)
    if (field === 'metadataHash') return this.#hashedTopics(value as bigint)
    if (VARYING.test(field) && Number(value) > 0) return 'set'
    return [...this.#aliases].reduce((text, [id, alias]) => text.replaceAll(id, alias), String(value))
  }

  /**
   * Turns a group's metadata hash into readable text: `of(a,b)` is the hash of the topics a and b. The topics are found
   * by trying every combination.
   */
  #hashedTopics(hash: bigint): string {
    const hashOf = (name: string) => {
      const { topicId, partitions } = this.#topics.get(name)!
      return topicHash(topicId, name, new Array(partitions).fill([RACK]))
    }
    const subsets = [...this.#topics.keys()].reduce<string[][]>(
      (all, name) => all.flatMap((one) => [one, [...one, name]]),
      [[]],
    )
    return `of(${subsets.find((names) => metadataHash({ hashOf }, names) === hash) ?? 'other topics'})`
  }
}

function partitionsOf(text = ''): { topic: string; partitions: number[] }[] {
  return text
    .split(';')
    .filter(Boolean)
    .map((entry) => ({ topic: entry.split(':')[0]!, partitions: entry.split(':')[1]!.split(',').map(Number) }))
}

/** Encodes a subscription or an assignment in version 1 of the classic consumer protocol. */
function embedded<M extends AnyMessage>(message: M, value: M['Input']): Buffer {
  const writer = new Writer()
  writer.int16(1)
  message.encode(writer, 1, value)
  return writer.finishContiguous()
}
