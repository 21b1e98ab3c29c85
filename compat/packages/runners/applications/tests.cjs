// The tests of the shop and the mailer for all runners. ../application-checks.mjs defines them in each runner's way.
const assert = require('node:assert/strict')

exports.OPTIONS = {
  topics: ['orders', 'mails'],
  waitTimeoutMs: 50_000,
  env: (broker) => ({ KAFKA_BROKERS: broker.bootstrapServers }),
  services: {
    shop: { start: () => require('./shop.cjs').listen(), stop: (server) => server.close() },
    mailer: { command: 'python mailer.py', groups: [/^mailer-/] },
  },
}

async function getsOneMail(broker, { shop }) {
  await fetch(`http://127.0.0.1:${shop.instance.address().port}/orders`, { method: 'POST', body: '{"cents":500}' })
  await broker.waitForIdle()
  assert.equal((await broker.messages('mails')).map(({ value }) => value).join(), '{"cents": 500}')
}

exports.leavesWork = async (broker) => void (await broker.produce('orders', Array(30).fill('{"cents":1}')))

exports.TESTS = {
  'gets only its own mail': getsOneMail,
  async 'crashes the mailer'(broker) {
    await broker.produce('orders', ['{}'])
    await broker.waitForMessages('mails', 1)
  },
  async 'kills the mailer, and starts it'(broker, services) {
    await services.mailer.kill()
    await services.mailer.start()
    await getsOneMail(broker, services)
  },
}

/** Leaves a file that shows that the broker has served this hook. */
exports.hook = async (name, broker) => {
  await broker.messages('orders')
  require('node:fs').writeFileSync(`${name}.hook`, '')
}
