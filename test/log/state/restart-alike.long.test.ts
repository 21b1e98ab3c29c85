import * as fc from 'fast-check'
import t from 'tap'
import { batch, configWith, LogWorld, NOW_MS } from '../world.ts'

const configs = fc.record(
  {
    'segment.index.bytes': fc.integer({ min: 4, max: 200 }),
    'index.interval.bytes': fc.integer({ min: 0, max: 400 }),
    'segment.bytes': fc.integer({ min: 1000, max: 5000 }),
    'segment.ms': fc.integer({ min: 1, max: 500 }),
    'segment.jitter.ms': fc.integer({ min: 0, max: 500 }),
    'max.compaction.lag.ms': fc.integer({ min: 1, max: 500 }),
    'cleanup.policy': fc.constantFrom(['delete'], ['compact']),
    'flush.messages': fc.integer({ min: 1, max: 10 }),
    preallocate: fc.boolean(),
  },
  { requiredKeys: [] },
)

const steps = fc.array(
  fc.oneof(
    { weight: 12, arbitrary: fc.record({ valueBytes: fc.nat(200), laterMs: fc.nat(60) }) },
    { weight: 2, arbitrary: fc.record({ restart: fc.constant(true) }) },
    { weight: 1, arbitrary: fc.record({ config: configs }) },
    { weight: 1, arbitrary: fc.record({ cut: fc.nat(8) }) },
  ),
  { minLength: 20, maxLength: 80 },
)

const shapeOf = ({ log }: LogWorld) =>
  log.segments.map((one) => [one.baseOffset, one.sizeBytes, one.offsetIndex.count, one.timeIndex.count].join())

/** A node opens its logs with its own defaults, and learns the topic's config afterwards. */
async function restart(world: LogWorld, how: 'reopenClean' | 'reopenUnclean'): Promise<void> {
  const log = await world[how]({ config: configWith(), hasTopicConfig: false })
  log.config = world.config
}

t.test('a log gets the same segments and indexes with and without restarts, under any topic config', async (t) => {
  const property = fc.property(configs, steps, async (config, steps) => {
    const [steady, restarted] = [new LogWorld(config), new LogWorld(config)]
    let timestamp = NOW_MS
    for (const step of steps) {
      if ('laterMs' in step) timestamp += step.laterMs
      for (const world of [steady, restarted]) {
        const { log } = world
        if ('valueBytes' in step) world.append(batch({ valueBytes: step.valueBytes, timestamp }))
        else if ('config' in step) log.config = world.config = configWith(step.config)
        else if ('cut' in step) log.truncateAtOnce({ kind: 'cut', to: Math.max(0, log.logEndOffset - step.cut) }, {})
        else if (world === restarted) await restart(world, 'reopenClean')
        // As in Apache Kafka, a stop adds the largest timestamp to the time index.
        else log.segments.at(-1)!.close()
      }
      const [expected, found] = [shapeOf(steady).join(' '), shapeOf(restarted).join(' ')]
      if (found !== expected) throw new Error(`after ${JSON.stringify(step)}: ${found}, not ${expected}`)
    }
  })
  await t.resolves(fc.assert(property, { numRuns: 300 }))
})

t.test('a small index rolls the segments after a stop, after a crash and after a change of the config', async (t) => {
  const small = { 'segment.index.bytes': 120, 'index.interval.bytes': 1 }
  for (const event of ['reopenClean', 'reopenUnclean', 'change'] as const) {
    const world = new LogWorld(event === 'change' ? {} : small)
    const write = () => {
      for (let i = 0; i < 64; i++) world.append(batch())
      return world.log.segments.length
    }
    const before = write()
    if (event === 'change') world.log.config = configWith(small)
    else await restart(world, event)
    // An index has 15 entries, and the first batch of a segment gets none.
    t.ok(write() - before >= 3, event)
  }
})

t.test('a full time index gets no further entry, but for the one that closes its segment', async (t) => {
  const world = new LogWorld({ 'segment.index.bytes': 36, 'index.interval.bytes': 1 })
  for (let i = 0; i < 7; i++) world.append(batch({ timestamp: NOW_MS + i }))
  t.same(
    world.log.segments.map(({ timeIndex }) => timeIndex.count),
    [2, 2, 0],
  )
})
