import t from 'tap'
import type { LogFields } from '../../src/base/logger.ts'
import { withoutRepeats } from '../../src/base/repeated-lines.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

function world() {
  const time = new ManualTime()
  const written: [string, LogFields][] = []
  const write = withoutRepeats(time, (_, message, fields) => written.push([message, fields]))
  return { time, written, write }
}

t.test('a repeated failure is logged once, and then every ten seconds with a count', async (t) => {
  const { time, written, write } = world()
  const fail = () => write('warn', 'no connection', { leader: 2, error: new Error('refused') })
  for (let i = 0; i < 30; i++) {
    fail()
    time.advance(1000)
  }
  t.match(written, [
    ['no connection', { leader: 2, repeated: undefined }],
    ['no connection', { leader: 2, repeated: 9 }],
    ['no connection', { leader: 2, repeated: 10 }],
    ['no connection', { leader: 2, repeated: 10 }],
  ])
  time.advance(20_000)
  t.equal(written.length, 4, 'no further repetitions')
  t.equal(time.pending, 0)
  fail()
  t.equal(written.length, 5, 'written at once when it returns')
})

t.test('log lines that differ in level, message or fields are not suppressed as repeats', async (t) => {
  const { written, write } = world()
  write('warn', 'no connection', { leader: 2 })
  write('warn', 'no connection', { leader: 3 })
  write('error', 'no connection', { leader: 2 })
  write('warn', 'no answer', { leader: 2 })
  t.equal(written.length, 4)
  for (let i = 0; i < 3; i++) write('debug', 'heartbeat', {})
  t.equal(written.length, 7, 'debug lines are never dropped')
})

t.test(
  'a thousand distinct log lines are all written, while the number of lines tracked for repeats stays bounded',
  async (t) => {
    const { time, written, write } = world()
    for (let i = 0; i < 1000; i++) write('warn', 'bad request', { client: i })
    t.equal(written.length, 1000)
    t.ok(time.pending <= 100)
  },
)

t.test('lines about the connections of one host are repeats, whatever their ports', async (t) => {
  const { time, written, write } = world()
  for (const remote of ['[::1]:50001', '[::1]:50002', '[::1]:50003', '[::2]:50001']) write('warn', 'closed', { remote })
  time.advance(10_000)
  t.strictSame(
    written.map(([, fields]) => fields),
    [{ remote: '[::1]:50001' }, { remote: '[::2]:50001' }, { remote: '[::1]:50001', repeated: 2 }],
  )
})
