import t from 'tap'
import { type Job, JobSlot } from '../../../src/log/state/job-slot.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { offsetsIn, threeSegments } from '../world.ts'

/** Runs jobs that end when the test says so. */
class Jobs {
  readonly slot = new JobSlot({ isClosed: false })
  readonly #begun = new Map<string, { job: Job; end(): void }>()

  add(name: string, kind: Parameters<JobSlot['run']>[0]): void {
    void this.slot.run(kind, (job) => new Promise<void>((end) => this.#begun.set(name, { job, end })))
  }

  get holders(): string {
    return [...this.#begun].flatMap(([name, { job }]) => (job.hasSlot() ? name : [])).join()
  }

  async holdersAfter(name: string): Promise<string> {
    this.#begun.get(name)!.end()
    await new ManualTime().settle()
    return this.holders
  }
}

t.test('a repair cancels a compaction, and begins when that has removed its files', async (t) => {
  const jobs = new Jobs()
  jobs.add('compaction', 'compaction')
  jobs.add('repair', 'repair')
  t.same([jobs.holders, await jobs.holdersAfter('compaction')], ['', 'repair'])
  t.same([await jobs.holdersAfter('repair'), jobs.slot.isIdle], ['', true])
})

t.test('truncations take the slot at once, and pass the repairs that wait', async (t) => {
  const jobs = new Jobs()
  for (const name of ['repair 1', 'repair 2']) jobs.add(name, 'repair')
  for (const name of ['cut 1', 'cut 2']) jobs.add(name, 'truncation')
  jobs.slot.cancelCopying()
  t.throws(() => jobs.slot.runAtOnce('retention', () => {}), { name: 'AssertionFailure' })
  const holders = [jobs.holders]
  for (const name of ['repair 1', 'cut 1', 'cut 2']) holders.push(await jobs.holdersAfter(name))
  t.same(holders, ['cut 1', 'cut 1', 'cut 2', 'repair 2'])
})

t.test('housekeeping leaves a log alone until its truncation has ended', async (t) => {
  const { log } = await threeSegments({ 'retention.bytes': 0 })
  const truncating = log.truncate({ kind: 'cut', to: 7 })
  const rewriting = log.repair.rewrite(log.segments[0]!)
  log.roll()
  const work = [
    log.applyRetention(),
    log.removeOldest(1),
    log.tiering.offloadBelow(3),
    log.compaction.plan().dirtyRatio,
  ]
  t.same([work, await truncating], [[0, 0, 0, 0], true])
  await rewriting
  t.same([offsetsIn(log), log.applyRetention()], [[0, 1, 2, 3, 4, 5, 6], 1400])
})
