import { execFileSync } from 'node:child_process'
import { totalmem } from 'node:os'
import t from 'tap'

const MODULE = new URL('../../../src/base/system/heap.ts', import.meta.url)
const PRINT = `import(${JSON.stringify(MODULE)}).then((heap) => console.log(String(heap.heapLimitBytes() / 2 ** 20)))`

const limitMib = (flags: string[], NODE_OPTIONS = '', script = PRINT) =>
  Number(execFileSync(process.execPath, [...flags, '-e', script], { env: { ...process.env, NODE_OPTIONS } }))

t.test('the heap limit leaves out the young generation, however the size of the heap is set', async (t) => {
  t.equal(limitMib([], '--max-old-space-size=128'), 128)
  t.equal(limitMib(['--max_old_space_size=200'], '--max-old-space-size=128'), 200)
  t.equal(limitMib(['--max-heap-size=256', '--max-semi-space-size=32']), 160)
  t.equal(Math.round(limitMib(['--max-heap-size=200'])), 180)
  const percent = Math.min(totalmem(), process.constrainedMemory() || Infinity) / 100 / 2 ** 20
  t.ok(Math.abs(limitMib(['--max-old-space-size-percentage=2']) - 2 * percent) < 2)
  const options = '{ eval: true, resourceLimits: { maxOldGenerationSizeMb: 100 } }'
  t.equal(limitMib([], '', `new worker_threads.Worker(${JSON.stringify(PRINT)}, ${options})`), 100)
})

t.test('the young generation stops growing at a sixteenth of a small heap, and at 16 MiB', async (t) => {
  const script = `import(${JSON.stringify(new URL('young-generation.ts', MODULE))}).then(async (young) => {
    young.limitYoungGeneration()
    const kept = []
    // V8 may exceed the size of the space for a moment, while a collection is pending.
    let size = Infinity
    for (let turn = 0; turn < 2000; turn++) {
      kept[turn % 200] = new Array(8000).fill(turn)
      await new Promise(setImmediate)
      const space = v8.getHeapSpaceStatistics().find((one) => one.space_name === 'new_space')
      if (turn > 1500) size = Math.min(size, space.space_used_size + space.space_available_size)
    }
    console.log(String(Math.round(size / 2 ** 20)))
  })`
  t.match(limitMib(['--max-old-space-size=64'], '', script), /^[34]$/)
  t.match(limitMib([], '', script), /^1[56]$/)
})
