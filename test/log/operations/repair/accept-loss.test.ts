import t from 'tap'
import { BatchView, NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import { acceptLoss, acceptLossAlone } from '../../../../src/log/operations/repair/accept-loss.ts'
import { DIR, flipBit, type LogWorld, NOW_MS } from '../../world.ts'
import { append, committed, damagedLog, replicaOf } from './transactions.ts'

const acceptAll = ({ log }: LogWorld) => acceptLossAlone(log, log.damage.ranges, NOW_MS)

/** Checks the consumers of the log, of a replica that copies it, and of the log after a restart. */
async function consumed(w: LogWorld): Promise<string[]> {
  const reads = [await committed(w.log), await committed(replicaOf(w.log))]
  return [...new Set([...reads, await committed(await w.reopenClean())])]
}

/** Only the log itself then tells which transactions have ended. */
async function loseSideFiles(w: LogWorld): Promise<void> {
  await w.log.close()
  for (const name of Object.keys(w.files())) if (/snapshot|txn/.test(name)) w.disk.remove(`${DIR}/${name}`)
  w.open()
}

t.test('after an accepted loss, the only replica shows exactly the intact records that were committed', async (t) => {
  const cases: [what: string, script: string, offsets: string][] = [
    ['a commit', 'a a+! a a-', '0'],
    ['an abort', 'a a-! a a+', '2'],
    ['a record before an abort', 'a x! | a a- x', '4'],
    ['a record before a commit', 'a x! | a a+', '0 2'],
    ['an abort, beside a later commit', 'a b b-! a+ b b+', '0 4'],
    ['a commit, beside a later commit', 'a b b+! a+', '0 1'],
    ['the same, before an abort of that producer', 'a b b+! b b- | a+', '0 1'],
    ['a commit before the abort of another producer', 'a a+! b b-', '0'],
    ['a record and the commit of its transaction', 'a a! a a+!', '0 2'],
    ['the same, beside another transaction', 'a b | a! | a+ b+!', '0 1'],
    ['the commits of two producers', 'a a+! b b+!', '0 2'],
    ['the markers of two transactions in a row', 'a a-! a a+! a a-! a a+', '2 6'],
  ]
  for (const [what, script, offsets] of cases) {
    const w = await damagedLog(script)
    await acceptAll(w)
    t.strictSame(await consumed(w), [offsets], what)
  }
})

t.test('a transaction that is still running is left to its coordinator', async (t) => {
  const w = await damagedLog('x a x! x')
  await acceptAll(w)
  t.equal(await committed(w.log), '0 waits')
  append(w, 'a+')
  t.strictSame(await consumed(w), ['0 1 3'])
})

t.test('a transaction whose outcome is lost is aborted, unless it goes on after the loss', async (t) => {
  for (const [script, offsets] of [
    ['x a a+! x', '0 3'],
    ['x a x! a', '0 waits'],
  ] as const) {
    const w = await damagedLog(script)
    await loseSideFiles(w)
    await acceptAll(w)
    t.strictSame(await consumed(w), [offsets], script)
  }
})

t.test('a transaction is aborted as soon as no damage is left that may hold its marker', async (t) => {
  for (const [accepted, open] of [
    [[], 1],
    [[0, 1], 1],
    [[1, 2], 0],
  ] as const) {
    const w = await damagedLog('x! x | a x! x a+! x')
    await loseSideFiles(w)
    const { ranges } = w.log.damage
    await acceptLossAlone(
      w.log,
      accepted.map((at) => ranges[at]!),
      NOW_MS,
    )
    t.equal(w.log.producers.openTransactions.length, open)
    await acceptAll(w)
    t.strictSame(await consumed(w), ['1 4 6'])
  }
})

t.test('a replica that gives up a marker shows the same records as one that copies it', async (t) => {
  for (const [script, offsets] of [
    ['a a-! | x | a a+', '0 2 3'],
    ['a a+! | x | a a-', '2'],
    ['x a a+! | x', '0 waits'],
  ] as const) {
    const w = await damagedLog(script)
    await acceptLoss(w.log)
    t.strictSame(await consumed(w), [offsets], script)
  }
})

t.test('a damaged producer snapshot does not keep a loss from being accepted', async (t) => {
  const w = await damagedLog('a a+ x! | x')
  flipBit(w.disk, w.log.producers.snapshots.path(3), 9)
  await acceptAll(w)
  t.strictSame(await consumed(w), ['0 3'])
})

t.test('a log that has lost all records and its leader epochs makes up no epoch', async (t) => {
  const w = await damagedLog('x!')
  w.log.epochs.clear()
  await acceptLoss(w.log)
  t.equal(BatchView.at([...w.log.batches()][0]!).partitionLeaderEpoch, NO_LEADER_EPOCH)
})
