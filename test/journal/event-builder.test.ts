import * as fc from 'fast-check'
import t from 'tap'
import { EventBuilder } from '../../src/journal/event-builder.ts'
import type { ClusterEvent } from '../../src/journal/events.ts'
import { RecordTracer } from '../../src/journal/record-tracer.ts'
import { textOf } from '../../src/journal/text.ts'

const COORDINATOR = 9
const PLACE = { topic: 'orders', partition: 0 }

/** Consumers that all have one client id, on one partition. It notes facts as brokers do, and knows the truth. */
class Scene {
  readonly builder = new EventBuilder()
  readonly events: ClusterEvent[] = []
  readonly groupOf = new Map<number, string | undefined>()
  readonly commits = new Map<string, number>()
  leader = 1
  hasTraffic = true
  end = 3
  #facts: object[] = []
  #count = 0

  note(nodeId: number, kind: string, fields: object) {
    const id = ++this.#count
    this.#facts.push({
      kind,
      nodeId,
      id,
      revision: id,
      hasTraffic: this.hasTraffic,
      atMs: id,
      lastMs: id,
      clientId: 'app',
      host: '::1',
      ...fields,
    })
  }

  tell() {
    this.events.push(...this.builder.tell(this.#facts.splice(0) as never))
    return this.events.map(textOf)
  }

  connect(groupId?: string) {
    return this.groupOf.set(++this.#count, groupId) && this.#count
  }

  begin(connection: number, offset: number, more = {}) {
    const ends = { logStart: 0, logEnd: this.end, isEnd: offset === this.end }
    this.note(this.leader, 'began', { ...PLACE, connection, offset, ...ends, ...more })
  }

  /** Returns the steps of one consumer. Each does nothing where it does not fit. */
  consumer(groupId: string, fromStart = true) {
    let member: { groupId: string; memberId: string; connection: number } | undefined
    let reader: { nodeId: number; connection: number } | undefined
    let position = -1
    const close = () => {
      if (reader) this.note(reader.nodeId, 'disconnected', { connection: reader.connection, wasUsed: true })
      reader = undefined
    }
    const steps = {
      isStarting: () => member !== undefined && reader?.nodeId !== this.leader,
      join: () => {
        if (member) return
        member = { groupId, memberId: `m${this.#count}`, connection: this.connect(groupId) }
        this.note(COORDINATOR, 'assigned', {
          ...member,
          cause: 'joined',
          assignment: [{ topic: 'orders', partitions: [0] }],
        })
        position = this.commits.get(groupId) ?? -1
        this.note(COORDINATOR, 'looked-up', { ...member, ...PLACE, offset: position })
      },
      fetch: () => {
        if (!member) return
        if (reader?.nodeId !== this.leader) {
          close()
          reader = { nodeId: this.leader, connection: this.connect(groupId) }
          if (position < 0) position = fromStart ? 0 : this.end
          return this.begin(reader.connection, position)
        }
        if (position < this.end)
          this.note(this.leader, 'received', { ...PLACE, ...reader, start: position, end: this.end })
        position = this.end
      },
      commit: (more = {}) => {
        if (!member || position < 0) return
        this.commits.set(groupId, position)
        this.note(COORDINATOR, 'committed', { ...member, ...PLACE, offset: position, ...more })
      },
      expel: () => this.note(COORDINATOR, 'departed', { ...member, how: 'expelled' }),
      die: () => {
        if (member) this.note(COORDINATOR, 'departed', { ...member, how: 'disconnected' })
        close()
        member = undefined
      },
    }
    return steps
  }

  write() {
    this.note(this.leader, 'wrote', { ...PLACE, clientId: 'shop', start: this.end, end: ++this.end })
  }

  /** Returns what a trace says of a group that has committed. */
  stateOf(groupId: string, offset: number) {
    this.tell()
    const standing = { groupId, topics: ['orders'], offsets: [{ ...PLACE, offset: this.commits.get(groupId)! }] }
    const tracer = new RecordTracer(this.events, [standing], { sinceMs: 0, lack: '' })
    return tracer.fateOf({ ...PLACE, offset, timestamp: 0 }).groups[0]
  }

  look(offset: number) {
    const connection = this.connect()
    this.begin(connection, offset)
    if (offset < this.end) this.note(this.leader, 'received', { ...PLACE, connection, start: offset, end: this.end })
    this.note(this.leader, 'disconnected', { connection, wasUsed: true })
  }
}

t.test('groups that share a client id are never mistaken for each other, or for a look', async (t) => {
  const actions = ['join', 'fetch', 'fetch', 'fetch', 'commit', 'die', 'write', 'look', 'move', 'tell'] as const
  const steps = fc.array(fc.tuple(fc.constantFrom(...actions), fc.nat(2)), { minLength: 20, maxLength: 120 })
  const counts = { certain: 0, all: 0 }
  const property = fc.property(steps, (steps) => {
    const scene = new Scene()
    const consumers = [scene.consumer('a'), scene.consumer('b'), scene.consumer('c', false)]
    for (const [action, at] of steps) {
      if (action === 'write') scene.end += 1 + at
      else if (action === 'move') scene.leader++
      else if (action === 'tell') scene.tell()
      else if (action !== 'look') consumers[at]![action]()
      // Nothing tells a look from a member that is about to begin at the same offset.
      else if (!consumers.some((one) => one.isStarting())) scene.look([0, 1, scene.end][at]!)
    }
    scene.tell()
    return scene.events.every((event) => {
      if (event.kind !== 'began' && event.kind !== 'received') return true
      const groupId = scene.groupOf.get(event.connection)
      counts.all++
      if (event.groupIds.length <= 1) counts.certain++
      return groupId === undefined ? event.groupIds.length === 0 : event.groupIds.includes(groupId)
    })
  })
  await t.resolves(fc.assert(property, { numRuns: 600 }))
  t.ok(counts.certain > counts.all / 2, `${counts.certain} of ${counts.all} readers have a single name`)
})

t.test('two groups that begin together are "one of", until a commit tells them apart', async (t) => {
  const scene = new Scene()
  const [audit, billing] = [scene.consumer('audit'), scene.consumer('billing')]
  for (const step of [audit.join, billing.join, audit.fetch, billing.fetch, billing.fetch]) step()
  const began = 'one of audit, billing began orders-0 at 0, the start, since it has no commit'
  t.same(scene.tell().slice(-3), [began, began, 'one of audit, billing received orders-0, offsets 0 to 2'])
  billing.commit()
  audit.fetch()
  t.equal(scene.tell().at(-1), 'audit received orders-0, offsets 0 to 2')
})

t.test('after a journal is lost, the member that is heard first does not keep the reader of another', async (t) => {
  const scene = new Scene()
  const assignment = [{ topic: 'orders', partitions: [0] }]
  const returns = (groupId: string) =>
    scene.note(COORDINATOR, 'assigned', {
      groupId,
      memberId: 'm',
      connection: scene.connect(),
      cause: 'returned',
      assignment,
    })
  returns('audit')
  const connections = [scene.connect(), scene.connect()]
  for (const connection of connections) scene.begin(connection, 0)
  returns('billing')
  for (const connection of connections) scene.note(1, 'received', { ...PLACE, connection, start: 0, end: 1 })
  t.same(scene.tell().slice(-2), Array(2).fill('one of audit, billing received orders-0, offset 0'))
})

t.test('a reader whose start is forgotten has the group of its client, unless it runs other software', async (t) => {
  const scene = new Scene()
  const assignment = [{ topic: 'orders', partitions: [0] }]
  scene.note(COORDINATOR, 'assigned', {
    groupId: 'billing',
    memberId: 'm',
    connection: 1,
    cause: 'joined',
    assignment,
    software: 'confluent-kafka-python 2',
  })
  scene.begin(2, 0, { software: 'librdkafka 2' })
  scene.note(1, 'received', { ...PLACE, connection: 3, start: 0, end: 1 })
  t.same(scene.tell().slice(-2), ['client app began orders-0 at 0, the start', 'billing received orders-0, offset 0'])
})

t.test('a start says why it is where it is', async (t) => {
  const startAfter = (commit: number, offset: number, more = {}) => {
    const scene = new Scene()
    scene.end = 10
    scene.commits.set('billing', commit)
    scene.consumer('billing').join()
    scene.begin(scene.connect(), offset, more)
    return scene.tell().at(-1)
  }
  t.equal(startAfter(4, 4), 'billing began orders-0 at 4, its commit')
  t.equal(startAfter(10, 10), 'billing began orders-0 at 10, its commit, which is the end')
  t.equal(startAfter(-1, 0), 'billing began orders-0 at 0, the start, since it has no commit')
  t.equal(startAfter(4, 7), 'billing began orders-0 at 7, not at its commit 4. It will not get offsets 4 to 6')
  t.equal(
    startAfter(2, 10, { logStart: 5 }),
    'billing began orders-0 at 10, the end, since the log does not have its commit 2. It will not get offsets 5 to 9',
  )
})

t.test('a look-up explains only the first start of a reader', async (t) => {
  const scene = new Scene()
  scene.consumer('billing').join()
  const connection = scene.connect()
  scene.begin(connection, 3)
  scene.begin(connection, 0, { was: 3 })
  scene.tell()
  t.same(
    scene.events.flatMap((event) => (event.kind === 'began' ? event.reason : [])),
    ['end', 'seek'],
  )
})

t.test('a change of leader is no new start', async (t) => {
  const scene = new Scene()
  const billing = scene.consumer('billing')
  for (const step of [billing.join, billing.fetch, billing.fetch, () => scene.leader++, billing.fetch]) step()
  t.equal(scene.tell().at(-1), 'billing continued orders-0 at 3, on a new connection to broker 2')
})

t.test('a reader that began at a leader whose journal is lost has skipped nothing', async (t) => {
  const scene = new Scene()
  scene.consumer('billing').join()
  scene.note(2, 'replicas', { ...PLACE, topicId: 'id', partitionEpoch: 1, leader: 2, formerLeader: 1, isr: [2] })
  scene.leader = 2
  scene.begin(scene.connect(), 3)
  t.equal(scene.tell().at(-1), 'billing continued orders-0 at 3, on a new connection to broker 2')
})

t.test('a member whose reads are lost with the former leader may be at any offset', async (t) => {
  const scene = new Scene()
  scene.commits.set('audit', 0).set('billing', 2)
  for (const groupId of ['audit', 'billing']) scene.consumer(groupId).join()
  scene.note(1, 'replicas', { ...PLACE, topicId: 'id', partitionEpoch: 1, leader: 1, formerLeader: 2, isr: [1] })
  scene.begin(scene.connect(), 2)
  t.match(scene.tell().at(-1), /^one of audit, billing /)
})

t.test('a member that is removed just before its first Fetch still reads for its group', async (t) => {
  const scene = new Scene()
  scene.consumer('audit').join()
  scene.note(COORDINATOR, 'departed', { groupId: 'audit', memberId: 'm0', how: 'expelled' })
  scene.note(COORDINATOR, 'looked-up', { groupId: 'billing', ...PLACE, offset: -1 })
  scene.begin(scene.connect(), 0)
  t.match(scene.tell().at(-1), /^one of audit, billing /)
})

t.test('the commit of a new owner does not count for what a removed member has fetched', async (t) => {
  for (const stepsBefore of [0, 1, 2]) {
    const scene = new Scene()
    const [removed, successor] = [scene.consumer('billing', false), scene.consumer('billing', false)]
    for (const step of [removed.join, removed.fetch, () => scene.write(), removed.expel]) step()
    const steps = [successor.join, successor.fetch, () => scene.write(), successor.fetch, successor.commit]
    for (const step of steps.toSpliced(stepsBefore, 0, removed.fetch)) step()
    t.match(scene.stateOf('billing', 3), { state: 'skipped', isUncertain: true, note: /^it began at 4/ })
    t.strictSame(scene.stateOf('billing', 4), { groupId: 'billing', state: 'committed', note: null })
  }
})

t.test('a removed member that joins again may keep its reader, which a commit shows at the latest', async (t) => {
  for (const isSameConnection of [true, false]) {
    const scene = new Scene()
    const billing = scene.consumer('billing')
    for (const step of [billing.join, billing.fetch, billing.fetch, billing.expel]) step()
    const member = { groupId: 'billing', memberId: 'again', connection: isSameConnection ? 1 : scene.connect() }
    const assignment = [{ topic: 'orders', partitions: [0] }]
    scene.note(COORDINATOR, 'assigned', { ...member, cause: 'joined', assignment })
    for (const offset of [3, 4]) {
      for (const step of [() => scene.write(), billing.fetch, () => billing.commit(member)]) step()
      const { state, isUncertain = false } = scene.stateOf('billing', offset)!
      t.same([state, isUncertain], ['committed', offset === 3 && !isSameConnection])
    }
  }
})

t.test('the end of a first connection, which another follows at once, is not told', async (t) => {
  const scene = new Scene()
  scene.note(1, 'connected', { connection: 1 })
  scene.note(1, 'disconnected', { connection: 1, wasUsed: false })
  scene.note(1, 'connected', { connection: 2 })
  t.same(scene.tell(), ['app connected from ::1'])
})

t.test('without traffic, a member that has read on from its commit has skipped nothing', async (t) => {
  const scene = new Scene()
  scene.hasTraffic = false
  const billing = scene.consumer('billing')
  for (const step of [billing.join, billing.fetch]) step()
  scene.note(COORDINATOR, 'looked-up', { groupId: 'billing', ...PLACE, offset: 1 })
  scene.leader++
  scene.begin(scene.connect(), 3)
  t.equal(scene.tell().at(-1), 'billing continued orders-0 at 3, on a new connection to broker 2')
})

t.test('a commit in a transaction counts when the transaction commits', async (t) => {
  for (const outcome of ['committed', 'aborted', 'initialized']) {
    const scene = new Scene()
    const billing = scene.consumer('billing')
    for (const step of [billing.join, billing.fetch, billing.fetch]) step()
    billing.commit({ transactionalId: 'tx' })
    scene.note(1, 'transaction', { transactionalId: 'tx', outcome })
    scene.note(1, 'transaction', { transactionalId: 'tx', outcome: 'committed' })
    billing.die()
    const lines = scene.tell()
    t.equal(lines.includes('billing committed orders-0 at 3'), outcome === 'committed')
    t.equal(
      lines.includes('billing: client app disconnected, with offsets 0 to 2 of orders-0 not committed'),
      outcome !== 'committed',
    )
  }
})
