import t from 'tap'
import { type ProducerIdBlock, ProducerIdManager } from '../../src/replica/producer-id-manager.ts'

function controller() {
  let next = 0
  const asked: ((error?: Error) => void)[] = []
  const allocate = () =>
    new Promise<ProducerIdBlock>((resolve, reject) => {
      asked.push((error) => {
        if (error) return reject(error)
        resolve({ first: next, length: 1000 })
        next += 1000
      })
    })
  return { asked, allocate }
}

t.test(
  'producer ids come from blocks of 1000, and simultaneous callers share one request for a new block',
  async (t) => {
    const { asked, allocate } = controller()
    const ids = new ProducerIdManager(allocate)
    const first = Promise.all([ids.next(), ids.next(), ids.next()])
    await Promise.resolve()
    t.equal(asked.length, 1)
    asked[0]!()
    t.same(await first, [0, 1, 2])
  },
)

t.test(
  'the next block of producer ids is requested before the current block is used up, and ids never repeat',
  async (t) => {
    const { asked, allocate } = controller()
    const ids = new ProducerIdManager(allocate)
    const askedAt: number[] = []
    const seen = new Set<number>()
    for (let i = 0; i < 2500; i++) {
      const id = ids.next()
      await Promise.resolve()
      if (asked.length > 0) askedAt.push(i)
      asked.splice(0).forEach((give) => {
        give()
      })
      seen.add(await id)
    }
    t.same(askedAt, [0, 899, 1899])
    t.equal(seen.size, 2500)
    t.equal(Math.max(...seen), 2499)
  },
)

t.test('a failed block allocation rejects all waiting calls, and the next call sends a new request', async (t) => {
  const { asked, allocate } = controller()
  const ids = new ProducerIdManager(allocate)
  const first = ids.next()
  await Promise.resolve()
  asked[0]!(new Error('no controller'))
  await t.rejects(first, { message: 'no controller' })
  const second = ids.next()
  await Promise.resolve()
  asked[1]!()
  t.equal(await second, 0)
})

t.test(
  'if requesting a block of producer ids throws synchronously, the next call requests the block again',
  async (t) => {
    let calls = 0
    const ids = new ProducerIdManager(() => {
      calls += 1
      if (calls === 1) throw new Error('closed')
      return Promise.resolve({ first: 7000, length: 1000 })
    })
    await t.rejects(ids.next(), { message: 'closed' })
    t.equal(await ids.next(), 7000)
  },
)
