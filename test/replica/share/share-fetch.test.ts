import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import type { World } from '../world.ts'
import { shareGroup } from './harness.ts'

t.test('a member acquires only the batches that fit into max_bytes, but always the first', async (t) => {
  const cases = { 1: ['0-0', ''], 199: ['0-0', ''], 200: ['0-1', ''], 399: ['0-2', ''], 400: ['0-2', '0-0'] }
  for (const [maxBytes, acquired] of Object.entries(cases)) {
    const { fetch } = await shareGroup({}, 2)
    t.strictSame(await fetch({ maxBytes: Number(maxBytes) }), acquired, maxBytes)
  }
})

t.test('a member gets the records before damage, then an error, and skips nothing', async (t) => {
  const { w, fetch } = await shareGroup()
  w.evictTails()
  w.disk.open(w.partition('t').log.segments[0]!.path).write(130, [Buffer.of(9)])
  t.strictSame([await fetch(), await fetch(), await fetch()].flat(), [
    '0-0',
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.CORRUPT_MESSAGE,
  ])
})

function duringNextRead(w: World, change: () => unknown): void {
  const { log } = w.partition('t')
  const { readToSend } = log
  log.readToSend = async (...args) => {
    log.readToSend = readToSend
    change()
    return log.readToSend(...args)
  }
}

t.test('a fetch whose first record is deleted during the read goes on at the log start offset', async (t) => {
  const { w, fetch } = await shareGroup()
  duringNextRead(w, () => w.partition('t').log.advanceLogStart(1))
  t.strictSame(await fetch(), ['1-2'])
})

t.test('a fetch whose session closes during the read leaves the records to other members', async (t) => {
  const { w, fetch, shares, session, open } = await shareGroup()
  const other = open('b')
  duringNextRead(w, () => shares.sessions.close(session))
  t.strictSame([await fetch(), await fetch({}, other)], [[''], ['0-2']])
})

t.test('a fetch acquires nothing if the leader epoch changes during the read', async (t) => {
  const { w, fetch } = await shareGroup()
  duringNextRead(w, () => w.change('t', 0, { leader: 1 }))
  t.strictSame([await fetch(), await fetch()], [[ErrorCode.NOT_LEADER_OR_FOLLOWER], ['0-2']])
})

t.test('all records of a compressed message in an old format are delivered', async (t) => {
  const { w, fetch } = await shareGroup()
  await fetch()
  const records = [3, 4, 5].map((offset) => ({ offset, timestamp: w.time.wallMs(), key: null, value: null }))
  w.partition('t').fill([BatchView.at(buildMessageSet({ magic: 1, codec: Codec.GZIP, records }))], 0)
  w.replicas.writer.add(w.partition('t'))
  t.strictSame(await fetch(), ['3-5'])
})
