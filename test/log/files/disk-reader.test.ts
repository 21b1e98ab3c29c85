import t from 'tap'
import { poisoning } from '../../../src/base/poison.ts'
import { eachBatch, headerAt, runSync } from '../../../src/log/files/disk-reader.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { batchOf } from '../world.ts'

t.test('all batches of a file are visited, wherever the reads end', async (t) => {
  const sizes = [80, 120, 90, 100]
  const file = Buffer.concat(sizes.map((size) => batchOf(size)))
  const results = new Set<string>()
  for (let windowBytes = 20; windowBytes <= file.length; windowBytes++) {
    const seen: number[] = []
    const reading = eachBatch(0, file.length, (batch) => seen.push(batch.verifyCrc() ? batch.sizeInBytes : -1) > 0, {
      windowBytes,
    })
    let step = reading.next()
    while (!step.done) step = reading.next(file.subarray(step.value.position, step.value.position + step.value.length))
    results.add(`${seen} to ${step.value}`)
  }
  t.strictSame([...results], [`${sizes} to ${file.length}`])
})

t.test('batches are read alike with and without the poisoning of buffers', async (t) => {
  const file = new MemoryDisk().open('/file', { create: true })
  file.write(0, [batchOf(80), batchOf(120)])
  const { isOn } = poisoning
  const ends = [false, true].map((value) => {
    poisoning.isOn = value
    return runSync(
      file,
      eachBatch(0, 200, (batch) => batch.verifyCrc(), { windowBytes: 100 }),
    )
  })
  poisoning.isOn = isOn
  t.same(ends, [200, 200])
})

t.test('a wrong position is an error of the caller, and is not taken for damage', async (t) => {
  t.equal(headerAt(Buffer.alloc(100), 0), undefined)
  t.throws(() => headerAt(batchOf(100), -20), RangeError)
})
