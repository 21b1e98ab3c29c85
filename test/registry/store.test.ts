import t from 'tap'
import { BatchView } from '../../protocol/records/batch.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { TimeSlicer } from '../../src/base/scheduling/time-slicer.ts'
import { createSystemDisk } from '../../src/base/system/disk.ts'
import type { Timers } from '../../src/base/time.ts'
import { schemaThread } from '../../src/node/registry/schema-thread.ts'
import { deleteSubject } from '../../src/registry/deletion.ts'
import { GivenIds } from '../../src/registry/given-ids.ts'
import { type Job, outcomeOf } from '../../src/registry/jobs/jobs.ts'
import { JobRunner } from '../../src/registry/jobs/runner.ts'
import type { Position, SchemasTopic } from '../../src/registry/ports.ts'
import { register } from '../../src/registry/registration.ts'
import { setConfig } from '../../src/registry/settings.ts'
import { Store } from '../../src/registry/store.ts'
import { until } from '../until.ts'

class MemoryTopic implements SchemasTopic {
  id = 'topic'
  readonly knownEnd = undefined
  readonly isShared = true
  batches: Buffer[] = []
  isDown = false
  losesAnswer = false
  #end = 0

  recreate() {
    this.id += '-again'
    this.batches = []
    this.#end = 0
  }

  async prepare() {}
  async checkMissing() {}
  start = async () => 0
  end = async () => (this.isDown ? Promise.reject(new Error('it has no leader')) : this.#end)
  read = async ({ offset }: Position) =>
    Buffer.concat(this.batches.filter((it) => BatchView.at(it).lastOffset >= offset))

  async append({ offset }: Position, batch: Buffer) {
    if (offset !== this.#end) return false
    BatchView.at(batch).setBaseOffset(offset)
    this.#end = BatchView.at(batch).nextOffset
    this.batches.push(batch)
    if (this.losesAnswer) throw new Error('the connection was closed')
    return true
  }
}

/**
 * Creates the schema registry of one node. Its timers fire at the next turn of the event loop, whatever their delay.
 */
function nodeOf(topic: MemoryTopic) {
  let nowMs = 0
  const after: Timers['after'] = (ms, task) => {
    const immediate = setImmediate(() => {
      nowMs += ms
      task()
    })
    return { cancel: () => clearImmediate(immediate) }
  }
  const system = { clock: { wallMs: () => nowMs, monotonicMs: () => nowMs }, timers: { after, soon: setImmediate } }
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) }
  const slicer = new TimeSlicer(system)
  const store = new Store(system, {
    topic,
    ids: new GivenIds(createSystemDisk(), [], logger),
    slicer,
    logger,
    defaultLevel: 'NONE',
    maxBytes: () => 1e9,
  })
  return {
    store,
    slicer,
    warnings,
    add: (subject: string, size: number) =>
      store.write(
        register(new JobRunner(slicer, schemaThread), subject, {
          schema: `{"type":"fixed","name":"F","size":${size}}`,
        }),
      ),
    remove: (subject: string, isPermanent: boolean) =>
      store.write((state) => deleteSubject(state, subject, isPermanent)),
    subjects: () => store.read((state) => state.subjects(true)),
  }
}

t.test('nodes that register schemas concurrently never assign an id or a version twice', async (t) => {
  const topic = new MemoryTopic()
  const nodes = [nodeOf(topic), nodeOf(topic), nodeOf(topic)]
  const added = await Promise.all(Array.from({ length: 60 }, (_, at) => nodes[at % 3]!.add('a', at + 1)))
  const all = Array.from({ length: 60 }, (_, at) => at + 1)
  for (const field of ['id', 'version'] as const) t.same(new Set(added.map((it) => it[field])), new Set(all), field)
})

t.test(
  'if the acknowledgement of a write to _schemas is lost, the node finds the written records in _schemas and does not repeat the write',
  async (t) => {
    const topic = new MemoryTopic()
    const node = nodeOf(topic)
    await node.add('a', 1)
    topic.losesAnswer = true
    t.same(await node.remove('a', false), [1])
    t.equal(topic.batches.length, 2)
  },
)

t.test(
  'if compaction removes a tombstone before a node has read it, the node reloads _schemas and does not reuse the id of the deleted schema',
  async (t) => {
    const topic = new MemoryTopic()
    const [idle, busy] = [nodeOf(topic), nodeOf(topic)]
    await busy.add('a', 1)
    t.same(await idle.subjects(), ['a'])
    await busy.remove('a', false)
    await busy.remove('a', true)
    await busy.add('b', 2)
    topic.batches = topic.batches.slice(-1)
    t.same(await idle.subjects(), ['b'])
    t.equal((await idle.add('c', 3)).id, 3)
  },
)

t.test(
  'while _schemas has no leader, a node serves the schemas that it knows, and does not report any other schema as not found',
  async (t) => {
    const topic = new MemoryTopic()
    const node = nodeOf(topic)
    await node.add('a', 1)
    await node.subjects()
    topic.isDown = true
    t.equal((await node.store.read((state) => state.get('a', 1))).id, 1)
    await t.rejects(
      node.store.read((state) => state.get('b', 1)),
      { code: 50004 },
    )
    await t.rejects(nodeOf(topic).subjects(), { code: 50004 })
    await t.rejects(node.add('b', 2), { code: 50002, message: /is not stored .*: it has no leader/ })
  },
)

t.test('a slow compatibility check runs only once, and does not delay the registration of other schemas', async (t) => {
  const node = nodeOf(new MemoryTopic())
  await node.store.write((state) => setConfig(state, 'slow', { compatibilityLevel: 'BACKWARD' }))
  const jobs: string[] = []
  let finish = () => {}
  const run = async (job: Job) => {
    jobs.push(job.name)
    if (job.name === 'compare')
      await new Promise<void>((resolve) => {
        finish = resolve
      })
    return outcomeOf(job)
  }
  const addSlow = (schema: string) =>
    node.store.write(
      register(new JobRunner(node.slicer, { run }), 'slow', {
        schema: `syntax = "proto3"; ${schema}`,
        schemaType: 'PROTOBUF',
      }),
    )
  await addSlow('message A {}')
  const slow = addSlow('message A {} message B {}')
  await until(() => jobs.includes('compare'))
  t.equal((await node.add('other', 1)).id, 2)
  t.equal((await node.add('other', 1)).id, 2)
  finish()
  t.equal((await slow).id, 3)
  t.same(jobs, ['print', 'print', 'print', 'compare'], 'each request, the stored version, and one comparison')
})

t.test('when _schemas is deleted, the ids go on, and only an unexpected deletion is worth a warning', async (t) => {
  const topic = new MemoryTopic()
  const node = nodeOf(topic)
  await node.add('a', 1)
  await node.subjects()
  topic.recreate()
  t.equal((await node.add('b', 2)).id, 2)
  node.store.expectDeletion()
  topic.recreate()
  t.equal((await node.add('c', 3)).id, 3)
  t.equal(node.warnings.length, 1)
  t.match(node.warnings[0], '_schemas was deleted')
})

t.test('a node serves nothing of a _schemas topic with a wrong checksum, and all of it after a repair', async (t) => {
  const topic = new MemoryTopic()
  const [writer, reader] = [nodeOf(topic), nodeOf(topic)]
  await writer.add('first', 1)
  await writer.add('second', 2)
  const intact = topic.batches[1]!
  topic.batches[1] = Buffer.from(intact.toString('latin1').replaceAll('second', 'recond'), 'latin1')
  await t.rejects(reader.subjects(), /_schemas cannot be read: wrong checksum/)
  await t.rejects(reader.add('third', 3), /is not stored/)
  topic.batches[1] = intact
  t.same(await reader.subjects(), ['first', 'second'])
})
