import t from 'tap'
import { LeaderEpochs } from '../../../../src/log/state/side-files/leader-epochs.ts'
import { MemoryDisk } from '../../../../src/testing/memory-disk.ts'

const PATH = '/d/leader-epoch-checkpoint'
const NAMES = new Set(['leader-epoch-checkpoint'])

function epochs(...entries: [number, number][]) {
  const disk = new MemoryDisk()
  disk.makeDir('/d')
  const cache = new LeaderEpochs({ disk, dir: '/d', isClosed: false })
  for (const [epoch, startOffset] of entries) cache.assign(epoch, startOffset)
  return {
    disk,
    cache,
    text: async (endOffset = 100) => {
      await cache.save(endOffset)
      return disk.readFile(PATH).toString()
    },
    list: () => cache.entries.map((e) => [e.epoch, e.startOffset]),
  }
}

t.test('the first leader epoch of a new partition is written to the checkpoint file', async (t) => {
  const { text } = epochs([0, 0])
  t.equal(await text(), '0\n1\n0 0\n')
})

t.test('an epoch without records is removed when the next epoch is assigned', async (t) => {
  const { list, text } = epochs([0, 0], [1, 10], [2, 10])
  t.same(list(), [
    [0, 0],
    [2, 10],
  ])
  t.equal(await text(), '0\n2\n0 0\n2 10\n')
})

t.test('assigning a known epoch again can lower the start offset of that epoch, but cannot raise it', async (t) => {
  const { cache, list } = epochs([0, 0], [3, 10])
  cache.assign(3, 15)
  t.same(list(), [
    [0, 0],
    [3, 10],
  ])
  cache.assign(3, 5)
  t.same(list(), [
    [0, 0],
    [3, 5],
  ])
})

t.test(
  'raising the log start offset drops older epochs, and keeps the epoch that contains the new start offset',
  async (t) => {
    const { cache, list } = epochs([0, 0], [1, 10], [2, 20])
    cache.truncateStart(15)
    t.same(list(), [
      [1, 15],
      [2, 20],
    ])
    cache.truncateStart(20)
    t.same(list(), [[2, 20]])
    cache.truncateStart(50)
    t.same(list(), [[2, 50]])
  },
)

t.test('a log start offset below the start of the first epoch leaves the epochs unchanged', async (t) => {
  const { cache, list } = epochs([1, 10])
  cache.truncateStart(5)
  t.same(list(), [[1, 10]])
})

t.test('truncation removes the epochs that begin at or above the new log end offset', async (t) => {
  const { cache, list } = epochs([0, 0], [1, 10], [2, 20])
  cache.truncateEnd(20)
  t.same(list(), [
    [0, 0],
    [1, 10],
  ])
  cache.truncateEnd(5)
  t.same(list(), [[0, 0]])
})

t.test('the end offset of an epoch is the start offset of the next epoch', async (t) => {
  const { cache } = epochs([1, 10], [3, 20], [5, 30])
  t.same(cache.endOffsetFor(5, 42), { epoch: 5, endOffset: 42 })
  t.same(cache.endOffsetFor(6, 42), { epoch: -1, endOffset: -1 })
  t.same(cache.endOffsetFor(4, 42), { epoch: 3, endOffset: 30 })
  t.same(cache.endOffsetFor(3, 42), { epoch: 3, endOffset: 30 })
  t.same(cache.endOffsetFor(0, 42), { epoch: 0, endOffset: 10 })
  t.same(epochs().cache.endOffsetFor(0, 0), { epoch: -1, endOffset: -1 })
  t.equal(cache.epochAt(25), 3)
  t.equal(cache.epochAt(5), undefined)
})

t.test('saved leader epochs are read back from the checkpoint file', async (t) => {
  const { disk, cache } = epochs([1, 10], [3, 20])
  t.equal(await cache.save(30), true)
  t.equal(await cache.save(30), false)
  const again = new LeaderEpochs({ disk, dir: '/d', isClosed: false })
  t.equal(again.load(NAMES), undefined)
  t.same(again.entries, cache.entries)
})

t.test('an epoch is written to the checkpoint file only once it has records', async (t) => {
  const { disk, cache, text } = epochs([1, 10], [3, 20])
  t.equal(cache.isUnsaved(10), false)
  t.equal(await text(20), '0\n1\n1 10\n')
  t.equal(cache.isUnsaved(20), false)
  t.equal(cache.isUnsaved(21), true)
  disk.crash('synced')
  t.equal(disk.exists(PATH), false, 'the caller must sync the directory')
})

t.test('each new checkpoint file is synced before it replaces the previous file', async (t) => {
  const { disk, cache } = epochs([1, 10])
  const steps: string[] = []
  disk.hook = ({ kind }) => void steps.push(kind)
  await cache.save(20)
  cache.assign(2, 30)
  cache.saveNow(40)
  t.same(
    steps.filter((kind) => kind === 'sync' || kind === 'rename'),
    ['sync', 'rename', 'sync', 'rename'],
  )
})

t.test(
  'a write of the checkpoint file that began before a truncation does not bring back the truncated epochs',
  async (t) => {
    const { cache, text } = epochs([1, 10])
    await cache.save(20)
    cache.assign(2, 20)
    const writing = cache.save(30)
    cache.truncateEnd(20)
    cache.saveNow(20)
    await writing
    t.equal(await text(), '0\n1\n1 10\n')
  },
)

t.test('reading a damaged checkpoint file returns no epochs, and says what is wrong with the file', async (t) => {
  const disk = new MemoryDisk()
  disk.makeDir('/d')
  for (const text of ['1\n', '0\n2\n0 0\n', '0\n1\nx 0\n', '\0\0\0', '0\n2\n3 5\n2 9\n']) {
    disk.replaceFile(PATH, text)
    const cache = new LeaderEpochs({ disk, dir: '/d', isClosed: false })
    t.type(cache.load(NAMES), 'string', JSON.stringify(text))
    t.same(cache.entries, [])
  }
})

t.test('each change of the epochs is announced, since it can change the answer to a waiting follower', async (t) => {
  const changes: Record<string, (cache: LeaderEpochs) => void> = {
    assign: (cache) => cache.assign(5, 20),
    correct: (cache) => cache.correct(1, 5, 10),
    truncateEnd: (cache) => cache.truncateEnd(10),
    truncateStart: (cache) => cache.truncateStart(5),
    clear: (cache) => cache.clear(),
  }
  for (const [name, change] of Object.entries(changes)) {
    const { cache, list } = epochs([0, 0], [3, 10])
    let announced: unknown
    cache.onChange = () => {
      announced = list()
    }
    change(cache)
    t.same(announced, list(), name)
  }
})
