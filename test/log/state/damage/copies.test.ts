import t from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { filler, pieceOf } from '../../../../src/log/state/damage/copies.ts'
import { batch, LogWorld } from '../../world.ts'

t.test('a piece has only batches that fit the offsets and the leader epochs of the damage', async (t) => {
  const { log } = new LogWorld()
  log.epochs.assign(2, 0)
  log.epochs.assign(4, 20)
  const at = (baseOffset: number, count: number, leaderEpoch = 2) =>
    BatchView.at(batch({ baseOffset, count, leaderEpoch }))
  const cases: [name: string, copy: BatchView[], expected: string | undefined, logStartOffset?: number][] = [
    ['an exact fit', [at(10, 5), at(15, 5)], '10,15 to 20'],
    ['the epoch after the damage', [at(10, 5, 4)], '10 to 15'],
    ['a later epoch', [at(10, 5), at(15, 5, 5)], '10 to 15'],
    ['an earlier epoch', [at(10, 5, 1)], undefined],
    ['across the end', [at(10, 5), at(15, 6)], '10 to 15'],
    ['across the start', [at(9, 5)], undefined, 9],
    ['across the log start', [at(9, 5)], '9 to 14', 10],
    ['a gap up to the end', [at(10, 5), at(20, 1, 4)], '10 to 20'],
    ['a gap in a diverged log', [at(20, 1, 3)], undefined],
    ['a wider filler', [filler(5, 25, 2)], '10 to 20'],
    ['a filler after records', [at(10, 5), filler(15, 20, 2)], '10 to 15'],
    ['records after a filler', [filler(10, 15, 2), at(15, 5)], '10 to 15'],
  ]
  for (const [name, copy, expected, logStartOffset = 0] of cases) {
    const piece = pieceOf({ epochs: log.epochs, logStartOffset }, copy, 10, 20)
    t.equal(piece && `${piece.batches.map(({ baseOffset }) => baseOffset)} to ${piece.next}`, expected, name)
  }
})
