// Needs: default flags
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { MAX_SLAB_BYTES } from '../../src/base/slabs.ts'
import { scenario } from './cluster.ts'

t.test('writes that exceed queued.max.request.bytes together do not keep the followers out', async (t) => {
  const c = await scenario(t, { config: { 'queued.max.request.bytes': '100000' } })
  const writes = Array.from({ length: 5 }, () => c.produce(1, ['x'.repeat(200_000)], { timeoutMs: 2000 }))
  const codes = (await c.outcome(Promise.all(writes))).map(({ errorCode }) => errorCode)
  t.same(codes, Array(5).fill(ErrorCode.NONE))
})

t.test('a write that waits for a stalled follower does not keep the buffer of its request alive', async (t) => {
  const config = { 'message.max.bytes': String(2 * MAX_SLAB_BYTES) }
  const c = await scenario(t, { controllers: 1, isChecked: false, config })
  const { slabs } = c.components(1).logs.environment
  const take = slabs.take.bind(slabs)
  let request: WeakRef<ArrayBufferLike> | undefined
  slabs.take = (bytes) => {
    const buffer = take(bytes)
    if (bytes > MAX_SLAB_BYTES) request ??= new WeakRef(buffer.buffer)
    return buffer
  }
  c.node(2).pause()
  c.node(3).pause()
  const write = c.produce(1, ['x'.repeat(MAX_SLAB_BYTES)])
  await c.until(() => c.replica(1).ackableEnd === 1, 'the record is written')
  await c.run(100)
  await setImmediate()
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  t.ok(request !== undefined && request.deref() === undefined)
  t.equal(c.replica(1).highWatermark, 0, 'the write still waits')
  c.node(2).resume()
  c.node(3).resume()
  t.equal((await c.outcome(write)).errorCode, ErrorCode.NONE)
})
