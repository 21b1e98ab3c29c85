// The tests that every test runner executes, each with its own kind of fake timers.
const assert = require('node:assert')
const { execFile, spawn } = require('node:child_process')
const { once } = require('node:events')
const { existsSync, mkdtempSync } = require('node:fs')
const { dirname, join } = require('node:path')
const { promisify } = require('node:util')

/** The time to which the fake clock is set. */
const FAKE_NOW = Date.UTC(2020, 0, 1)
const PROGRAM = join(dirname(require.resolve('odradek/package.json')), 'bin/odradek.js')
/** Prints a broker's settings for an S3 server, which refuses the first request, and all that have the fake time. */
const SERVE_S3 = `import(process.env.FAKE_S3).then(async ({ FakeS3, sendError }) => {
  const s3 = await FakeS3.start()
  let seen = 0
  s3.intercept = ({ headers }, response) => (seen++ === 0 || headers['x-amz-date'] < '2021') && sendError(response, 503, '')
  process.stdin.resume().on('end', () => s3.stop())
  console.log(JSON.stringify(s3.config))
})`

/**
 * These option sets must together use every option of `startBroker`. Clients use the first, which has no TLS or SASL.
 */
const EVERY_OPTION = [
  {
    port: 0,
    host: '127.0.0.1',
    config: { 'num.partitions': 2 },
    topics: { orders: { seed: ['seeded'] } },
    nodeId: 7,
    profile: 'production',
    asVersion: '4.0',
    controls: 0,
    logLevel: 'error',
    schemaRegistry: true,
    console: true,
    restore: false,
    breakpoints: true,
    waitTimeoutMs: 60_000,
    formats: { prices: { key: 'long', value: 'msgpack' } },
  },
  { dataDir: mkdtempSync(join(__dirname, 'data-')), tieredStorage: mkdtempSync(join(__dirname, 'store-')) },
  { load: process.env.DUMP, schemaRegistry: true },
  { sasl: { oauthbearer: () => 'alice' } },
  { tls: true, sasl: { users: { alice: 'secret' } } },
]

/** Runs a client in another process, which has the real time. */
function node(args, input = '') {
  const running = promisify(execFile)(process.execPath, args)
  running.child.stdin.end(input)
  return running
}

async function serves({ WaitTimeout }, broker) {
  await node([PROGRAM, 'produce', 'orders', '-b', broker.bootstrapServers], 'sent\n')
  const messages = await broker.waitForMessages('orders', 2)
  assert.equal(messages.map(({ value }) => value).join(), 'seeded,sent')
  assert.ok(messages[0].timestamp.getTime() > FAKE_NOW + 1e11, 'a seed has the real time')
  await assert.rejects(broker.waitForMessages('orders', 3, { timeoutMs: 20 }), WaitTimeout)
  const get =
    'Promise.all(process.argv.slice(1).map((url) => fetch(url))).then((all) => process.exit(+all.some((one) => !one.ok)))'
  const { controlsUrl, schemaRegistryUrl, consoleUrl } = broker
  const urls = [
    `${controlsUrl}/metrics`,
    `${controlsUrl}/openapi.json`,
    `${schemaRegistryUrl}/subjects`,
    `${consoleUrl}/api/topics`,
  ]
  await node(['-e', get, ...urls])
  await broker.topic('prices').produce([{ key: 7n, value: { cents: 5 } }])
  const [{ key, value }] = await broker.topic('prices').waitForMessages(1)
  assert.equal(`${key} ${value.cents}`, '7 5')
  await broker.reset()
  assert.equal((await broker.messages('orders')).length, 1)
}

/**
 * Declares the tests.
 * @param fakes has `install(now)`, `restore()`, and `runAll()`, which must find no timer of the broker
 * @param load loads the package again, and returns the fresh copy
 */
module.exports = (test, fakes, load) => {
  const withFakes = (when) => async () => {
    const installAt = (moment) => moment === when && fakes.install(FAKE_NOW)
    const brokers = []
    try {
      installAt('import')
      const odradek = load()
      installAt('start')
      for (const options of EVERY_OPTION) brokers.push(await odradek.startBroker(options))
      installAt('use')
      assert.equal(Date.now(), FAKE_NOW)
      await serves(odradek, brokers[0])
      await fakes.runAll()
      assert.equal(Date.now(), FAKE_NOW, 'the fakes had no timer to run')
    } finally {
      await Promise.all(brokers.map((broker) => broker.stop()))
      fakes.restore()
    }
  }
  for (const when of ['import', 'start', 'use']) test(`fake timers are installed before the ${when}`, withFakes(when))

  test('records move to a bucket and are read from it under fake timers', async () => {
    const s3 = spawn(process.execPath, ['-e', SERVE_S3])
    const quick = { 'remote.log.manager.task.interval.ms': 20, 'log.retention.check.interval.ms': 20 }
    const config = { ...JSON.parse(await once(s3.stdout, 'data')), ...quick, 'log.initial.task.delay.ms': 0 }
    const cold = { seed: ['old'], config: { 'remote.storage.enable': true, 'local.retention.ms': 1 } }
    const dataDir = mkdtempSync(join(__dirname, 'data-'))
    let broker
    fakes.install(FAKE_NOW)
    try {
      broker = await load().startBroker({ dataDir, config, topics: { cold } })
      const isLocal = () => existsSync(join(dataDir, 'cold-0', `${'0'.repeat(20)}.log`))
      while (isLocal()) await broker.waitForMessages('cold', 2, { timeoutMs: 20 }).catch(() => {})
      assert.equal((await broker.messages('cold')).map(({ value }) => value).join(), 'old')
    } finally {
      s3.kill()
      await broker?.stop()
      fakes.restore()
    }
  })

  test('small zstd batches are served after one that unpacks to 40 MB', async () => {
    const broker = await load().startBroker({ topics: { packed: 1 } })
    try {
      const produce = [PROGRAM, 'produce', 'packed', '--codec', 'zstd', '-b', broker.bootstrapServers]
      for (const value of ['x'.repeat(40_000_000), 'small']) await node(produce, `${value}\n`)
      const messages = await broker.messages('packed')
      assert.equal(messages.map(({ value }) => value.length).join(), '40000000,5')
    } finally {
      await broker.stop()
    }
  })

  test('every option of startBroker is tested', async () => {
    const { message } = await load()
      .startBroker({ 'an option that does not exist': true })
      .catch((error) => error)
    const options = /its options are (.*)/.exec(message)[1].split(', ')
    const missing = options.filter((name) => !EVERY_OPTION.some((given) => name in given))
    assert.equal(missing.join(), '', 'add these options to EVERY_OPTION')
  })
}

module.exports.loadAnew = () => {
  delete require.cache[require.resolve('odradek')]
  return require('odradek')
}
