import t from 'tap'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { createLogger } from '../../src/base/system/logger.ts'

function lines() {
  const written: string[] = []
  return { written, write: (line: string) => written.push(line) }
}

t.test('the text format writes each message and its fields as one readable line', async (t) => {
  const sink = lines()
  const logger = createLogger({ sink }).child({ topic: 'orders' })
  logger.warn('index rebuilt', { partition: 3, bytes: 7n, why: undefined, list: [1] })
  t.match(sink.written, [
    /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z warn {2}index rebuilt \(topic=orders partition=3 bytes=7 list=\[1\]\)\n$/,
  ])
})

t.test('messages below the chosen level are not written', async (t) => {
  const sink = lines()
  const logger = createLogger({ sink, level: 'warn' })
  logger.info('no')
  logger.debug('no')
  logger.error('yes')
  t.equal(sink.written.length, 1)
})

t.test(
  'the log level can be changed at runtime, for one logger or for all loggers without a level of their own',
  async (t) => {
    const sink = lines()
    const root = createLogger({ sink, level: 'warn' })
    const log = root.child({ topic: 'orders' }, 'odradek.log')
    let turn = 0
    const written = () => {
      sink.written.length = 0
      turn++
      // The logger suppresses repeats of an identical line. The field `turn` makes each call's lines different.
      for (const logger of [root, log, log.child({ partition: 1 })]) logger.info('hello', { turn })
      return sink.written.length
    }
    const levels = root.levels!
    t.strictSame(levels.names, ['root', 'odradek.log'])
    t.equal(written(), 0)
    levels.set('odradek.log', 'debug')
    t.equal(written(), 2, 'logger and child')
    levels.set('root', 'info')
    t.equal(written(), 3)
    levels.set('odradek.log', undefined)
    levels.set('root', 'fatal')
    t.equal(levels.of('odradek.log'), 'fatal')
    root.error('silenced')
    t.equal(written(), 0)
  },
)

t.test('client input in a log message cannot inject a log line or terminal colours', async (t) => {
  const sink = lines()
  createLogger({ sink }).info('client says', { id: 'x\n12:00:00.000 error disk on fire\u001b[31m' })
  t.equal(sink.written[0]?.split('\n').length, 2)
  t.notMatch(sink.written[0], '\u001b')
})

t.test(
  'logger.error() prints the stack trace of an exception, but logger.warn() prints only its message',
  async (t) => {
    const sink = lines()
    const logger = createLogger({ sink })
    const error = new Error('broken', { cause: new Error('deeper') })
    logger.warn('oh', { error })
    logger.error('oh', { error })
    t.match(sink.written[0], /error=broken\)\n$/)
    t.match(sink.written[1], /error=broken\)\n {4}Error: broken\n.*at /)
    t.match(sink.written[1], /caused by Error: deeper/)
  },
)

t.test('the json format is one object per line', async (t) => {
  const sink = lines()
  const logger = createLogger({ sink, format: 'json' }).child({ topic: 'orders' })
  logger.info('rolled', { partition: 3, bytes: 7n })
  logger.error('failed', { error: new RangeError('broken', { cause: new Error('deeper') }) })
  const [first, second] = sink.written.map((line) => JSON.parse(line))
  t.match(first, { level: 'info', msg: 'rolled', topic: 'orders', partition: 3, bytes: 7, time: /T.*Z/ })
  t.match(second, {
    level: 'error',
    msg: 'failed',
    err: { type: 'RangeError', message: 'broken', stack: /^RangeError: broken.*caused by Error: deeper/s },
  })
})

t.test('an expected error has a stack trace only if a bug has caused it', async (t) => {
  const sink = lines()
  for (const cause of [undefined, Object.assign(new Error('EIO'), { syscall: 'read' }), new TypeError('a bug')])
    createLogger({ sink }).error('failed', {
      error: new ProtocolError(ErrorCode.CORRUPT_MESSAGE, 'damaged', { cause }),
    })
  t.match(sink.written, [/\(error=damaged\)\n$/, /\(error=damaged\)\n$/, /caused by TypeError: a bug\n +at /])
})
