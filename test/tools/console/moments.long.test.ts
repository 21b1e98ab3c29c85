import * as fc from 'fast-check'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Latest, Matches } from '../../../src/tools/console/answers.ts'
import { routesAt } from './routes.ts'

const broker = await startBroker({ console: true })
t.teardown(() => broker.stop())
const { post, ok } = routesAt(broker.consoleUrl)

/** Two such values fill the answer to a request, so that a download takes several. */
const PADDING = 'x'.repeat(600_000)
const CONFIGS = {
  'cleanup.policy': 'compact,delete',
  'retention.ms': -1,
  'min.cleanable.dirty.ratio': 0,
  'segment.ms': 1,
}

const write = fc.record({
  key: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
  isTombstone: fc.nat(5).map((one) => one === 0),
})
const change = fc.oneof(
  { weight: 3, arbitrary: write },
  { weight: 2, arbitrary: fc.constant('compact' as const) },
  fc.nat(100),
)
type Change = typeof change extends fc.Arbitrary<infer One> ? One : never

let topics = 0

/** Returns a topic, and the latest records that it has had after each change, each as `offset key`. */
async function modelledTopic() {
  const name = `table-${++topics}`
  await post('topics', { name, partitions: 1, configs: CONFIGS })
  const live = new Map<string, number>()
  const states: string[][] = [[]]
  let end = 0
  const apply = async (one: Change) => {
    if (one === 'compact') return broker.clock.advance('1m')
    if (typeof one === 'number') {
      const start = Math.floor((end * one) / 100)
      await post(`topics/${name}/truncation`, { ends: `0:${start}` })
      for (const [key, offset] of live) if (offset < start) live.delete(key)
    } else {
      await post(`topics/${name}/records`, {
        record: { key: one.key, value: one.isTombstone ? null : `${one.key}!${PADDING}` },
      })
      live.delete(one.key)
      if (!one.isTombstone) live.set(one.key, end)
      end++
    }
    states.push(Array.from(live, ([key, offset]) => `${offset} ${key}`))
  }
  return { name, states, apply }
}

t.test('a count and a download of the latest view are the state of one moment, or an error', async (t) => {
  const outcomes = { whole: 0, refused: 0 }
  const property = fc.property(
    fc.array(write, { minLength: 4, maxLength: 8 }),
    fc.array(fc.array(change, { maxLength: 3 }), { minLength: 8, maxLength: 8 }),
    fc.constantFrom(undefined, 'a!', 'e!'),
    async (first, turns, text) => {
      const { name, states, apply } = await modelledTopic()
      for (const one of first) await apply(one)
      const oldest = states.length - 1
      const changeSome = async () => {
        for (const one of turns.shift() ?? []) await apply(one)
      }
      // The changes run beside each request.
      const ask = async <T>(route: string, body: object): Promise<T> => {
        const [answer] = await Promise.allSettled([post<T>(`topics/${name}/${route}`, body), changeSome()])
        if (answer.status === 'rejected') throw answer.reason
        return answer.value
      }
      const all = async (latest: string, lines: boolean) => {
        const steps: Matches[] = []
        do steps.push(await ask('matches', { latest, lines, text, cursor: steps.at(-1)?.cursor ?? undefined }))
        while (steps.at(-1)!.cursor !== null)
        return steps
      }
      try {
        let view = await ask<Latest>('latest', {})
        while (view.remaining > 0) view = await ask('latest', { id: view.id })
        const count = (await all(view.id, false)).reduce((sum, step) => sum + step.count, 0)
        const matching = (state: string[]) => state.filter((one) => text === undefined || one.endsWith(text[0]!))
        const fitting = states.slice(oldest).filter((one) => one.length === view.keys && matching(one).length === count)
        if (fitting.length === 0) throw new Error(`${count} of ${view.keys} keys were never the state`)
        const lines = (await all(view.id, true)).flatMap((step) => step.lines.split('\n').slice(0, -1))
        const saved = lines.map((line) => JSON.parse(line)).map(({ offset, key }) => `${offset} ${key}`)
        if (!fitting.some((one) => matching(one).join() === saved.join()))
          throw new Error(`${saved} was never the state`)
        outcomes.whole++
      } catch (error) {
        if (!/: 409 .*Search again/.test((error as Error).message)) throw error
        outcomes.refused++
      }
      await ok('DELETE', `topics/${name}`)
    },
  )
  await fc.assert(property, { numRuns: 20 })
  t.ok(outcomes.whole > 0 && outcomes.refused > 0, JSON.stringify(outcomes))
})

t.test('newer records, and the compaction of replaced ones, do not disturb a view', async (t) => {
  const { name, apply } = await modelledTopic()
  for (const key of ['a', 'a', 'b'] as const) await apply({ key, isTombstone: false })
  let view = await post<Latest>(`topics/${name}/latest`)
  while (view.remaining > 0) view = await post(`topics/${name}/latest`, { id: view.id })
  for (const one of [{ key: 'c', isTombstone: false }, 'compact', 25] as const) await apply(one)
  t.has(await post(`topics/${name}/matches`, { latest: view.id }), { count: 2 })
})

t.test('a download of all records fails if they are deleted meanwhile', async (t) => {
  const { name, apply } = await modelledTopic()
  for (const key of ['a', 'b', 'c', 'd'] as const) await apply({ key, isTombstone: false })
  const { cursor } = await post<Matches>(`topics/${name}/matches`, { lines: true })
  await apply(75)
  await t.rejects(post(`topics/${name}/matches`, { lines: true, cursor }), /409 .*deleted meanwhile/)
})

t.test('all records of 1,600 partitions are deleted', async (t) => {
  await post('topics', { name: 'wide', partitions: 1600 })
  await broker.produce('wide', [{ value: 'old', partition: 1599 }])
  const ends = Array.from({ length: 1600 }, (_, at) => `${at}:${Number(at === 1599)}`).join()
  t.same(await post('topics/wide/truncation', { ends }), { kept: 0 })
  t.has(await post('topics/wide/matches', { partition: 1599 }), { count: 0 })
})
