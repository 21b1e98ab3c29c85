import t, { type Test } from 'tap'
import type { ChaosOptions } from '../../../src/tools/chaos/controls.ts'
import { Pacing } from '../../../src/tools/chaos/pacing.ts'
import { Scene } from './recorded-cluster.ts'

/** Instead of time passing, each look that finds its condition unmet lets the application take the next of `steps`. */
async function paced(t: Test, options: ChaosOptions = {}) {
  const scene = await Scene.open(t)
  const settings = scene.recordWith(options)
  const steps: (() => Promise<unknown>)[] = []
  const holdsWithin = async (_: number, holds: () => boolean | Promise<boolean>) => {
    while (!holds() && steps.length > 0) await steps.shift()!()
    return holds()
  }
  for (const key of 'abc') await scene.send([key])
  return { scene, steps, pacing: new Pacing({ holdsWithin }, scene.recorder.history, settings, () => false) }
}

t.test('the traffic of a feeder does not end the wait for the consumer of the input', async (t) => {
  const { pacing } = await paced(t)
  await pacing.started()
  t.match(pacing.note, /waited in vain for 60 s .* to consume orders/)
})

t.test('after a kill, the failures wait until the consumer has received and committed records again', async (t) => {
  const { scene, steps, pacing } = await paced(t)
  await scene.consumeTo(1)
  const feed = () => scene.send(['d'])
  steps.push(
    feed,
    () => scene.fetch(1),
    feed,
    () => scene.commit(2),
    feed,
  )
  await pacing.restarted(async () => {})
  t.same([steps.length, pacing.note], [1, undefined])
})

t.test('a kill follows a commit that advances, or under exactly-once also an output', async (t) => {
  for (const [options, stepsLeft] of [
    [{ seed: 1 }, 1],
    [{ seed: 1, exactlyOnce: true }, 2],
  ] as const) {
    const { scene, steps, pacing } = await paced(t, options)
    await scene.consumeTo(1)
    const [feed, write] = [() => scene.send(['d']), () => scene.send(['b'], { topic: scene.output })]
    steps.push(
      feed,
      () => scene.commit(1),
      write,
      () => scene.commit(2),
      feed,
    )
    const kills: number[] = []
    await pacing.atWorstMoment(async () => void kills.push(steps.length))
    t.same(kills, [stepsLeft])
  }
})

t.test('consecutive seeds aim the kill at the commits of different groups', async (t) => {
  const kills: number[] = []
  for (const seed of [2, 3]) {
    const { scene, steps, pacing } = await paced(t, { seed })
    const retry = { groupId: 'retry' }
    await scene.consumeTo(1)
    await scene.commit(1, retry)
    steps.push(
      () => scene.commit(2),
      () => scene.commit(2, retry),
      () => scene.commit(3),
    )
    await pacing.atWorstMoment(async () => void kills.push(steps.length))
  }
  t.same(kills, [2, 1])
})

t.test('further kills come as an output and as a commit arrives, and never without such a request', async (t) => {
  const { scene, steps, pacing } = await paced(t)
  const [feed, write] = [() => scene.send(['d']), () => scene.send(['b'], { topic: scene.output })]
  await write()
  await scene.consumeTo(1)
  const kills: string[] = []
  steps.push(
    feed,
    () => scene.commit(2),
    write,
    write,
    () => scene.commit(3),
    feed,
  )
  for (const aim of ['send', 'commit', 'send'] as const)
    await pacing.atRequest(aim, async () => void kills.push(`${aim} ${steps.length}`))
  t.same(kills, ['send 3', 'commit 1'])
})

t.test('a feed slows down while the consumer is far behind', async (t) => {
  const { scene, pacing } = await paced(t, { feed: [{ topic: 'orders' }], feedRate: 1 })
  await scene.send([...'defghijklm'])
  await scene.consumeTo(2)
  t.equal(pacing.feedPause('orders', 100), 1000)
  await scene.commit(3)
  t.equal(pacing.feedPause('orders', 100), 100)
})
