import t from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { testClock } from '../../../src/tools/controls/test-clock.ts'
import { Waits } from '../../../src/tools/local-cluster/waits.ts'

const UNENDED = 'the clock has advanced, but transaction payments has not ended'

for (const [faulty, limitMs, warning] of [
  [undefined, 10_000, UNENDED],
  ['node 2 is down', 2000, `${UNENDED}; node 2 is down`],
] as const)
  t.test(`advance names a transaction that has not ended after ${limitMs} ms`, async (t) => {
    const time = new ManualTime()
    const view = {
      despiteKills: (read: () => unknown) => read(),
      waits: new Waits(time, () => {}),
      faultyNodes: { describe: () => faulty },
      hasBroker: true,
      brokers: [],
      stalledBrokers: [],
      connectedBrokers: [],
      coordinators: [{ transactions: { list: () => [{ transactionalId: 'payments', state: 'PrepareAbort' }] } }],
      nodes: () => [],
    }
    const warnings: string[] = []
    const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) }
    const advancing = testClock(view as never, logger, { wallMs: () => 0, advance: async () => {} }).advance('1h')
    for (const stepMs of [limitMs - 100, 100]) {
      await new Promise(setImmediate)
      t.same(warnings, [])
      time.advance(stepMs)
    }
    await advancing
    t.same(warnings, [warning])
  })
