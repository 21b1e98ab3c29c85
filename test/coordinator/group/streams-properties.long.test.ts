import * as fc from 'fast-check'
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { withEpoch } from '../../../src/coordinator/group/modern/partitions.ts'
import { byRole, NO_TASKS, ROLES, type TaskList } from '../../../src/coordinator/group/streams/member.ts'
import { assignSticky, type Candidate } from '../../../src/coordinator/group/streams/sticky.ts'
import { Harness } from './harness.ts'
import { beat, described } from './streams-client.ts'

const names = (tasks: Iterable<readonly [string, readonly number[]]>) =>
  [...tasks].flatMap(([id, partitions]) => partitions.map((partition) => `${id}_${partition}`))
const listed = (tasks: TaskList) => names(tasks.map(({ subtopologyId, partitions }) => [subtopologyId, partitions]))
const isDistinct = (items: readonly string[]) => new Set(items).size === items.length
const fresh = (processId: string): Candidate => ({ processId, assigned: NO_TASKS, taskOffsets: new Map() })

t.test(
  'the sticky assignor balances tasks, avoids moving them, and never gives one process both the active and a standby copy of a task',
  async (t) => {
    const ranges = fc
      .array(fc.record({ count: fc.integer({ min: 1, max: 9 }), isStateful: fc.boolean() }), {
        minLength: 1,
        maxLength: 4,
      })
      .map((list) => list.map((range, i) => ({ ...range, subtopologyId: `${i}` })))
    const processes = fc.array(fc.constantFrom('p', 'q', 'r', 's'), { minLength: 1, maxLength: 7 })
    const property = fc.property(ranges, processes, processes, fc.nat(2), (ranges, first, later, standbys) => {
      const old = assignSticky(first.map(fresh), ranges, standbys)
      const members = [
        ...first.map((id, i) => ({ ...fresh(id), assigned: byRole((role) => withEpoch(old[i]![role], 1)) })),
        ...later.map(fresh),
      ]
      const targets = assignSticky(members, ranges, standbys)
      const active = targets.map(({ activeTasks }) => names(activeTasks))
      const sizes = active.map(({ length }) => length)
      const total = (of: typeof ranges) => of.reduce((sum, { count }) => sum + count, 0)
      const processIds = [...new Set([...first, ...later])]
      const ofProcess = (id: string) =>
        targets.flatMap((target, i) =>
          members[i]!.processId === id ? ROLES.flatMap((role) => names(target[role])) : [],
        )
      const kept = (i: number) => active[i]!.filter((task) => names(old[i]!.activeTasks).includes(task)).length
      return (
        isDistinct(active.flat()) &&
        active.flat().length === total(ranges) &&
        Math.max(...sizes) - Math.min(...sizes) <= 1 &&
        old.every(({ activeTasks }, i) => kept(i) === Math.min(names(activeTasks).length, sizes[i]!)) &&
        processIds.every((id) => isDistinct(ofProcess(id))) &&
        targets.flatMap(({ standbyTasks }) => names(standbyTasks)).length ===
          total(ranges.filter(({ isStateful }) => isStateful)) * Math.min(standbys, processIds.length - 1)
      )
    })
    await t.resolves(fc.assert(property, { numRuns: 300 }))
  },
)

t.test(
  'an unassigned active task goes to the member that has a standby copy of the task, or else to the member that reports the highest offset for the task',
  async (t) => {
    const ranges = [{ subtopologyId: '0', count: 1, isStateful: true }]
    const holding = (id: string, offset: bigint) => ({
      ...fresh(id),
      taskOffsets: new Map([['0', new Map([[0, offset]])]]),
    })
    const standby = { ...fresh('s'), assigned: { ...NO_TASKS, standbyTasks: withEpoch(new Map([['0', [0]]]), 1) } }
    const owner = (members: Candidate[]) =>
      assignSticky(members, ranges, 0).findIndex(({ activeTasks }) => activeTasks.size)
    t.equal(owner([fresh('p'), holding('q', 5n), holding('r', 9n)]), 2)
    t.equal(owner([fresh('p'), holding('q', 5n), standby]), 2)
  },
)

const TOPOLOGY = '0:orders,@counts;1:payments'
const config = { 'group.streams.assignment.interval.ms': 0, 'group.streams.initial.rebalance.delay.ms': 0 }

/**
 * Simulates a Kafka Streams thread that is slow to give up tasks. If a new assignment only takes tasks away, the thread
 * keeps those tasks until the test calls `release`. If a new assignment adds a task, the thread switches to the whole
 * new assignment at once.
 */
class Thread {
  readonly id: string
  readonly processId: string
  epoch = 0
  owned = byRole((): TaskList => [])
  #told = this.owned

  constructor(id: string, processId: string) {
    this.id = id
    this.processId = processId
  }

  async beat(g: Harness, isLost = false): Promise<void> {
    const fields = this.epoch === 0 ? { processId: this.processId } : this.owned
    const response = await beat(g, this.id, this.epoch, fields, TOPOLOGY)
    if (isLost || response.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) return
    if (response.errorCode !== ErrorCode.NONE) return this.#forget()
    this.epoch = response.memberEpoch
    if (!response.activeTasks) return
    this.#told = byRole((role) => response[role]!)
    const had = new Set(ROLES.flatMap((role) => listed(this.owned[role])))
    const isGain = (role: (typeof ROLES)[number]) =>
      listed(this.#told[role]).some(
        (task) => !had.has(task) || (role === 'activeTasks' && !listed(this.owned[role]).includes(task)),
      )
    if (ROLES.some(isGain)) this.release()
  }

  release(): void {
    this.owned = this.#told
  }

  async leave(g: Harness): Promise<void> {
    this.#forget()
    await beat(g, this.id, -1)
  }

  #forget(): void {
    this.epoch = 0
    this.#told = byRole(() => [])
    this.release()
  }
}

t.test(
  'two members never run the same active task, one process never has two copies of a task, and the group eventually becomes Stable',
  async (t) => {
    const kinds = fc.constantFrom('beat', 'beat', 'beat', 'release', 'release', 'lose', 'fail', 'leave', 'restart')
    const steps = fc.array(fc.tuple(kinds, fc.nat(3)), { minLength: 20, maxLength: 60 })
    const property = fc.property(steps, async (steps) => {
      const prepare = (g: Harness) => {
        g.setTopic('counts', 3)
        g.groupConfigs.set('streams.num.standby.replicas', '1')
        return g
      }
      let g = prepare(await Harness.start({ config }))
      const threads = ['p', 'p', 'q', 'r'].map((processId, i) => new Thread(`t${i}`, processId))
      const tasksOf = (some: Thread[], roles: readonly (typeof ROLES)[number][]) =>
        some.flatMap(({ owned }) => roles.flatMap((role) => listed(owned[role])))
      const isSafe = () =>
        isDistinct(tasksOf(threads, ['activeTasks'])) && isDistinct(tasksOf(threads.slice(0, 2), ROLES))
      for (const [kind, index] of steps) {
        const thread = threads[index]!
        if (kind === 'fail') g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
        else if (kind === 'restart') g = prepare(await g.restart({ config }))
        else if (kind === 'release') thread.release()
        else await (kind === 'leave' ? thread.leave(g) : thread.beat(g, kind === 'lose'))
        if (!isSafe()) return false
      }
      for (let round = 0; round < 8; round++) {
        for (const thread of threads) {
          await thread.beat(g)
          if (!isSafe()) return false
          thread.release()
        }
      }
      const counts = ROLES.map((role) => tasksOf(threads, [role]).length)
      return described(g).groupState === 'Stable' && `${counts}` === '4,3,0'
    })
    await t.resolves(fc.assert(property, { numRuns: 30 }))
  },
)
