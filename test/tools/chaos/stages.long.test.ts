import t, { type Test } from 'tap'
import type { ChaosOptions } from '../../../src/tools/chaos/controls.ts'
import { verdictText } from '../../../src/tools/chaos/report.ts'
import { Scene } from './recorded-cluster.ts'

const RETRY = { topic: 'retry', groupId: 'second-try' }

async function opened(t: Test, options: ChaosOptions = {}, ...topics: string[]) {
  const scene = await Scene.open(t)
  for (const topic of topics) await scene.controls.produce(topic, [])
  scene.recordWith(options)
  let nowMs = 0
  Object.defineProperty(scene.recorder.history, 'nowMs', { get: () => nowMs })
  const pass = (ms: number) => {
    nowMs += ms
  }
  let offset = 0
  /** Lets the program read and commit some orders, and write the given keys to the given topics. */
  const work = async (orders: string, written: Record<string, string>) => {
    pass(1000)
    await scene.send([...orders], {}, 'customer')
    await scene.fetch(offset)
    for (const [topic, keys] of Object.entries(written)) await scene.send([...keys], { topic })
    offset += orders.length
    await scene.commit(offset)
    pass(1)
  }
  const kill = () => {
    scene.fail('the kill')
    scene.recorder.applicationKilled()
  }
  const judged = async () => {
    const judgement = await scene.recorder.judge()
    return { ...judgement, summary: await scene.summary(), text: verdictText({ ...judgement, seed: 1 }) }
  }
  return { scene, work, kill, judged, pass }
}

/** Judges a program that has written `calm` for the orders a to f, and was killed after one output for g and for h. */
async function split(t: Test, calm: string, options: ChaosOptions = {}) {
  const { work, kill, judged } = await opened(t, options)
  await work('abcdef', { invoices: calm })
  await work('gh', { invoices: 'gh' })
  kill()
  return judged()
}

const THRICE = 'abcdef'.repeat(3)

t.test('a key with fewer outputs than each key had in the calm phase is missing, and the kill is named', async (t) => {
  for (const options of [{}, { eachRecord: true }, { expect: ['orders:invoices=3'] }]) {
    const { summary, verdicts, checks, text } = await split(t, THRICE, options)
    t.same(summary, ['missing g@6 h@7'])
    t.match(verdicts[0], { text: /with fewer than (the )?3 outputs in invoices/, cause: { text: 'the kill' } })
    t.match(checks[0]!.text, /6 with 3 outputs each in invoices, 2 with too few outputs/)
    t.match(text, /\n\nFailed: missing \(2 records\)\.\n$/)
  }
})

t.test('if the number of outputs varies, a note says that only the first was checked', async (t) => {
  const { work, kill, judged, pass } = await opened(t)
  await work('abcdef', { invoices: `${'abcde'.repeat(3)}ff` })
  pass(4000)
  kill()
  await work('g', { invoices: 'ggg' })
  const { summary, text } = await judged()
  t.same(summary, [])
  t.match(text, /no fixed number, so only the first was checked.*\n(.*\n)*Passed\. Nothing was found\.\n$/)
})

t.test('a stated number holds whatever the calm phase shows, and an aggregation has none', async (t) => {
  t.same((await split(t, 'aabbccddeef', { expect: ['orders:invoices=2'] })).summary.join(' ').match(/\w@/g)?.sort(), [
    'f@',
    'g@',
    'h@',
  ])
  t.same((await split(t, THRICE, { expect: ['orders:invoices=1'] })).summary, [])
  t.same((await split(t, THRICE, { eachRecord: false })).summary, [])
  const { scene } = await opened(t)
  t.throws(() => scene.recordWith({ expect: ['orders:lines=0'] }), /must be from 1 to/)
  t.throws(() => scene.recordWith({ expect: ['orders:lines=x'] }), /such as .*orders:lines=3/)
})

t.test('records that were delivered twice in the calm phase do not set the number of outputs', async (t) => {
  const { scene, work, kill, judged } = await opened(t)
  await work('abcdef', { invoices: 'abcdef'.repeat(2) })
  await scene.fetch(0)
  await work('gh', { invoices: 'gh' })
  kill()
  t.same((await judged()).summary, [])
})

t.test('with repeated keys, too few outputs are a verdict only with eachRecord or a stated number', async (t) => {
  const summaryWith = async (options: ChaosOptions) => {
    const { work, kill, judged } = await opened(t, options)
    await work('abcdeabcde', { invoices: 'abcde'.repeat(4) })
    kill()
    await work('a', { invoices: 'a' })
    return (await judged()).summary
  }
  t.same(await summaryWith({}), [])
  t.same(await summaryWith({ eachRecord: true }), ['missing a@10'])
  t.same(await summaryWith({ expect: ['orders:invoices=2'] }), ['missing a@10'])
})

t.test('under exactly-once, only a stated number allows several outputs', async (t) => {
  const verdictsWith = async (expectation: string) => {
    const { work, judged } = await opened(t, { expect: [expectation], exactlyOnce: true })
    await work('abcde', { invoices: 'abcde'.repeat(2) })
    return (await judged()).verdicts
  }
  t.match(await verdictsWith('orders:invoices'), [{ kind: 'twice', count: 5, remedy: /--expect orders:invoices=2/ }])
  t.same(await verdictsWith('orders:invoices=2'), [])
})

/** The orders b and d go through a retry topic, whose group has the same client id. Only b gets its invoice. */
async function retried(t: Test, options: ChaosOptions = {}) {
  const run = await opened(t, options, 'retry')
  const { scene, work, pass } = run
  await work('abcd', { invoices: 'ac', retry: 'bd' })
  await scene.fetch(0, RETRY)
  pass(1)
  await scene.send(['b'], { topic: 'invoices' })
  await scene.commit(1, RETRY)
  return run
}

t.test('a record is followed through a topic that the program consumes, to the group that committed it', async (t) => {
  const { scene, kill, judged } = await retried(t)
  await scene.commit(2, RETRY)
  kill()
  const { summary, verdicts, checks, text } = await judged()
  t.same(summary, ['missing d@3'])
  t.match(verdicts[0], {
    text: /after they went on to retry, where group second-try committed them before a kill/,
    groupId: 'second-try',
    cause: { text: 'the kill' },
  })
  t.notMatch(text, /--expect/)
  t.match(checks[0]!.text, /of orders, read by group billing through/)
})

t.test('the run waits for a record that a stage has not committed', async (t) => {
  const { scene, judged, pass } = await retried(t)
  await scene.commit(2, RETRY)
  scene.recorder.healed()
  await scene.send(['d'], RETRY)
  await judged()
  scene.recorder.pending()
  pass(15_000)
  t.same(scene.recorder.pending(), ['The application has no result yet for 1 input record.'])
  t.match((await judged()).verdicts, [{ text: /where group second-try has not finished with them/ }])
})

t.test('a stage that is listed as an outcome is noted as unchecked, unless it has its own expectation', async (t) => {
  const judgedWith = async (...expect: string[]) => {
    const { scene, kill, judged } = await retried(t, { expect, eachRecord: true })
    await scene.commit(2, RETRY)
    kill()
    return judged()
  }
  const listed = await judgedWith('orders:invoices,retry')
  t.same(listed.summary, [])
  t.match(
    listed.text,
    /next stage was not checked for 1 record .* group second-try reads\. --expect orders:invoices follows/,
  )
  t.has(await judgedWith('orders:invoices,retry', 'retry:invoices'), { summary: ['missing d@1'], provedNothing: false })
})

t.test('a topic whose keys mostly reach the output too is not proposed as an outcome', async (t) => {
  const { work, kill, judged } = await opened(t, {}, 'flagged')
  kill()
  await work('abcdefg', { flagged: 'abc', invoices: 'abdefg' })
  const { summary, text } = await judged()
  t.same(summary, ['missing c@2'])
  t.notMatch(text, /flagged/)
})
