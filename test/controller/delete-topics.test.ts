import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { createTopics } from '../../src/controller/create-topics.ts'
import { deleteTopics } from '../../src/controller/delete-topics.ts'
import { type Access, FULL_ACCESS } from '../../src/controller/ports.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { holdNoteOf } from '../../src/metadata/tiered-topics.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { clusterOf, contextOf, createRequest, decisionConfig, newTopic, replayed } from './harness.ts'

const empty = clusterOf(1)
const configs = [{ name: 'retention.ms', value: '5' }]
const image = replayed(
  empty,
  createTopics(empty, createRequest(newTopic('a', { configs }), newTopic('b'), newTopic('c')), contextOf()).records,
)
const idOf = (name: string) => image.topics.byName.get(name)!.id

const byName = (...topicNames: string[]) => ({ topics: [], topicNames, timeoutMs: 1000 })
const mixed = (...topics: { name?: string; topicId?: string }[]) => ({
  topics: topics.map(({ name = null, topicId = ZERO_UUID }) => ({ name, topicId })),
  topicNames: [],
  timeoutMs: 1000,
})
const restricted = (access: Partial<Access>) => contextOf({ access: { ...FULL_ACCESS, ...access } })

t.test('one RemoveTopicRecord is written for each deleted topic', async (t) => {
  const { records, response } = deleteTopics(image, byName('a', 'b'), 5, contextOf())
  t.strictSame(
    records.map(({ type, value }) => [type, value]),
    [idOf('a'), idOf('b')].map((topicId) => ['RemoveTopicRecord', { topicId }]),
  )
  t.strictSame(
    new Set(response.responses.map(({ name, errorCode }) => `${name} ${errorCode}`)),
    new Set(['a 0', 'b 0']),
  )
})

t.test('topics are deleted by name or id, and unknown ones are refused', async (t) => {
  const unknownId = 'zzzzzzzzzzzzzzzzzzzzzg'
  const request = mixed({ name: 'a' }, { topicId: idOf('b') }, { name: 'nope' }, { topicId: unknownId })
  const { response } = deleteTopics(image, request, 6, contextOf())
  const found = new Map(response.responses.map((result) => [result.name ?? result.topicId, result.errorCode]))
  t.equal(found.get('a'), ErrorCode.NONE)
  t.equal(found.get('b'), ErrorCode.NONE, 'the result has the name')
  t.equal(found.get('nope'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  t.equal(found.get(unknownId), ErrorCode.UNKNOWN_TOPIC_ID)
})

t.test(
  'DeleteTopics refuses duplicate topics, and entries that do not have exactly one of topic name and topic id',
  async (t) => {
    const codes = (request: ReturnType<typeof mixed>) =>
      deleteTopics(image, request, 6, contextOf()).response.responses.map(({ errorCode }) => errorCode)
    t.strictSame(codes(mixed({ name: 'a', topicId: idOf('a') })), [ErrorCode.INVALID_REQUEST])
    t.strictSame(codes(mixed({})), [ErrorCode.INVALID_REQUEST])
    t.strictSame(codes(mixed({ name: 'a' }, { name: 'a' })), [ErrorCode.INVALID_REQUEST])
    t.strictSame(codes(mixed({ name: 'a' }, { topicId: idOf('a') })), [ErrorCode.INVALID_REQUEST])
    t.strictSame(deleteTopics(image, mixed({ name: 'a' }, { name: 'a' }), 6, contextOf()).records, [])
  },
)

t.test('delete.topic.enable=false refuses all deletions', async (t) => {
  const context = contextOf({ config: { ...decisionConfig, 'delete.topic.enable': false } })
  const codeIn = (version: number) =>
    deleteTopics(image, byName('a'), version, context).response.responses[0]!.errorCode
  t.equal(codeIn(2), ErrorCode.INVALID_REQUEST)
  t.equal(codeIn(3), ErrorCode.TOPIC_DELETION_DISABLED)
  t.strictSame(deleteTopics(image, byName('a'), 5, context).records, [])
})

t.test('clients without DESCRIBE learn neither the name nor the existence of a topic', async (t) => {
  const nothing = { mayDescribe: () => false, mayDelete: () => false }
  const blind = deleteTopics(image, mixed({ topicId: idOf('a') }), 6, restricted(nothing))
  t.match(blind.response.responses, [
    { name: null, topicId: idOf('a'), errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED },
  ])
  const guess = deleteTopics(image, mixed({ name: 'nope' }), 6, restricted({ mayDescribe: () => false }))
  t.match(
    guess.response.responses,
    [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }],
    'a missing topic is not reported',
  )
  const read = deleteTopics(image, mixed({ name: 'a' }), 6, restricted({ mayDelete: () => false }))
  t.match(read.response.responses, [{ name: 'a', errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }])
  t.strictSame(read.records, [])
})

t.test('the DeleteTopics response lists the topics in random order', async (t) => {
  const orders = new Set<string>()
  for (let seed = 0; seed < 50; seed++) {
    const context = contextOf({ random: new SeededRandom(seed) })
    const { responses } = deleteTopics(image, byName('a', 'b', 'c'), 5, context).response
    orders.add(responses.map(({ name }) => name).join(''))
  }
  t.equal(orders.size, 6)
})

t.test(
  'a topic that is deleted and created again gets a new id, loses its old configs, and restarts its leader and partition epochs at 0',
  async (t) => {
    const gone = replayed(image, deleteTopics(image, byName('a'), 5, contextOf()).records)
    t.notOk(gone.topics.byName.has('a'))
    t.notOk(gone.topics.byId.has(idOf('a')))
    t.equal(gone.configs.of(RESOURCE.TOPIC, 'a').size, 0)
    const context = contextOf({ random: new SeededRandom(99) })
    const again = replayed(gone, createTopics(gone, createRequest(newTopic('a')), context).records)
    const topic = again.topics.byName.get('a')!
    t.not(topic.id, idOf('a'))
    t.match(topic.partitions.get(0), { leaderEpoch: 0, partitionEpoch: 0 })
  },
)

t.test(
  'a DeleteTopics response does not reveal to a client without DELETE permission that a name and an id belong to the same topic',
  async (t) => {
    const both = mixed({ name: 'a' }, { topicId: idOf('a') })
    for (const access of [{ mayDescribe: () => false, mayDelete: () => false }, { mayDelete: () => false }]) {
      const { response } = deleteTopics(image, both, 6, restricted(access))
      t.strictSame(
        response.responses.map(({ errorCode }) => errorCode),
        [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.TOPIC_AUTHORIZATION_FAILED],
      )
    }
  },
)

t.test('a client with DELETE but without DESCRIBE permission can delete a topic by id, but not by name', async (t) => {
  const unseen = restricted({ mayDescribe: () => false })
  t.match(deleteTopics(image, mixed({ topicId: idOf('a') }), 6, unseen).response.responses, [{ errorCode: 0 }])
  t.match(deleteTopics(image, mixed({ name: 'a' }), 6, unseen).response.responses, [
    { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED },
  ])
})

t.test('the note that holds the cleaning of a topic is removed with that topic', async (t) => {
  const notes = ['a', 'b'].map((topic) => holdNoteOf(idOf(topic)))
  const held = replayed(
    image,
    notes.map((name) =>
      record('ConfigRecord', 0, { resourceType: RESOURCE.BROKER, resourceName: '', name, value: '1' }),
    ),
  )
  const after = replayed(held, deleteTopics(held, byName('a', 'c'), 5, contextOf()).records)
  t.strictSame(
    notes.map((name) => after.configs.of(RESOURCE.BROKER, '').has(name)),
    [false, true],
  )
})
