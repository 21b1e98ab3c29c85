import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import type { ObjectStore } from '../../../../src/base/object-store.ts'

export async function listed(store: ObjectStore, folder = ''): Promise<string[]> {
  const found: string[] = []
  for await (const { key, bytes } of store.list(folder)) found.push(`${key} ${bytes}`)
  return found.sort()
}

/** Yields all pieces in the same buffer. */
function* inPieces(bytes: Buffer, failure?: Error): Iterable<Buffer> {
  const piece = Buffer.alloc(Math.ceil(bytes.length / 7))
  for (let at = 0; at < bytes.length; at += piece.length) yield piece.subarray(0, bytes.copy(piece, 0, at))
  if (failure) throw failure
}

/** Checks what `ObjectStore` promises on an empty store, and closes it. compat/features/tiered runs this on real servers. */
export async function checkContract(store: ObjectStore, partBytes: number): Promise<void> {
  const odd = "a/Grüße & (1+1)'s 100%=.x"
  const sizes = { 'a/empty': 0, [odd]: 5, 'a/b/part': partBytes, 'ab/large': 2 * partBytes + 1 }
  assert.deepEqual(await listed(store), [])
  for (const [key, size] of Object.entries(sizes)) {
    const bytes = randomBytes(size)
    await store.put(key, inPieces(bytes))
    assert.ok(bytes.equals(await store.get(key, size)), key)
    const whole = Buffer.alloc(size)
    assert.ok((await store.read(key, 0, whole)) === size && whole.equals(bytes), key)
    for (const position of [0, size >> 1, Math.max(0, size - 2), size, size + 9]) {
      const into = Buffer.alloc(4)
      const length = await store.read(key, position, into)
      assert.deepEqual(into.subarray(0, length), bytes.subarray(position, position + 4), `${key} at ${position}`)
    }
  }
  assert.deepEqual(await listed(store, 'a/'), [`${odd} 5`, `a/b/part ${partBytes}`, 'a/empty 0'])
  assert.deepEqual(await listed(store, 'none/'), [])
  await assert.rejects(store.get(odd, 4), { code: 'damaged' })

  const failure = new Error('the segment is damaged')
  for (const size of [9, partBytes + 9])
    await assert.rejects(store.put('cut', inPieces(Buffer.alloc(size), failure)), (error) => error === failure)
  await assert.rejects(store.get('cut', 9), { code: 'missing' })
  await assert.rejects(store.read('cut', 0, Buffer.alloc(1)), { code: 'missing' })

  for (const key of [...Object.keys(sizes), 'none/never']) await store.delete(key)
  assert.deepEqual(await listed(store), [])
  store.close()
  await assert.rejects(store.put('late', []), { code: 'closed' })
}
