import t from 'tap'
import { eachBatch } from '../../../src/log/files/disk-reader.ts'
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
