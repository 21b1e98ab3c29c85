// Takes a backup of a cluster that is in use, and restores it while the applications keep retrying.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import { Program, ready } from '../../../test/node/broker-process.ts'
import { freePortRow } from '../../../test/ports.ts'
import { eventually } from '../../lib/runner.js'
import { kcat } from './kcat.js'

const KEYS = Array.from({ length: 1000 }, (_, i) => `key-${i}`)
const TOPICS = {
  accounts: { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0.001' },
  events: { 'retention.ms': '1000', 'segment.ms': '500' },
  payments: {},
  stuck: {},
}
const CONSUMED = ['payments', 'stuck']
const WAIT_MS = 120_000
const RETRY = { retries: 1000, initialRetryTime: 50, maxRetryTime: 200 }

const clientOf = (servers) =>
  new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING, connectionTimeout: 5000, retry: RETRY })

const linesOf = async (servers, topic, format) =>
  (await kcat(servers, '-C', '-t', topic, '-e', '-q', '-f', `${format}\n`)).split('\n').slice(0, -1)

/** The clients of one cluster. */
class Applications {
  received = []
  #kafka
  #clients = []
  #loops = []
  #isRunning = true

  constructor(servers) {
    this.#kafka = clientOf(servers)
  }

  async connect(kind, options) {
    const client = this.#kafka[kind]({ retry: RETRY, ...options })
    this.#clients.push(client)
    await client.connect()
    return client
  }

  repeat(step) {
    const loop = async () => {
      for (let round = 0; this.#isRunning; await sleep(100)) await step(round++)
    }
    this.#loops.push(loop())
  }

  async consume() {
    const consumer = await this.connect('consumer', { groupId: 'billing', readUncommitted: true, maxWaitTimeInMs: 200 })
    await consumer.subscribe({ topics: CONSUMED, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ topic, message }) =>
        void this.received.push({ topic, offset: Number(message.offset), value: String(message.value) }),
    })
  }

  async stop() {
    this.#isRunning = false
    await Promise.all(this.#loops)
    await Promise.all(this.#clients.map((client) => client.disconnect()))
  }
}

/** Commits and aborts transactions in `payments`, and leaves one open in `stuck`. */
async function startTransactions(applications) {
  const stuck = await applications.connect('producer', { transactionalId: 'stuck', transactionTimeout: 600_000 })
  const payer = await applications.connect('producer', { transactionalId: 'payer' })
  const write = async (producer, topic, outcome) => {
    const transaction = await producer.transaction()
    await transaction.send({ topic, messages: [{ value: outcome }, { value: outcome }] })
    if (outcome !== 'open') await transaction[outcome]()
  }
  for (const outcome of ['commit', 'open']) await write(stuck, 'stuck', outcome)
  applications.repeat((round) => write(payer, 'payments', round % 2 ? 'abort' : 'commit'))
}

/** Returns the offsets that the group had committed before the dump began, and the committed payments until then. */
export async function dumpWhileInUse(servers, dir) {
  const applications = new Applications(servers)
  let dump
  try {
    const admin = await applications.connect('admin')
    const entriesOf = (configs) => Object.entries(configs).map(([name, value]) => ({ name, value }))
    const topics = Object.entries(TOPICS).map(([topic, configs]) => ({ topic, configEntries: entriesOf(configs) }))
    await admin.createTopics({ topics, waitForLeaders: false, timeout: WAIT_MS })
    const producer = await applications.connect('producer')
    const write = (topic, keys, value) => producer.send({ topic, messages: keys.map((key) => ({ key, value })) })
    for (let at = 0; at < KEYS.length; at += 50) await write('accounts', KEYS.slice(at, at + 50), 'old'.padEnd(500))
    applications.repeat((round) => Promise.all(['accounts', 'events'].map((to) => write(to, [KEYS[round % 5]], 'hot'))))
    await Promise.all([startTransactions(applications), applications.consume()])
    const committedOffsets = async () => {
      const found = await admin.fetchOffsets({ groupId: 'billing', topics: CONSUMED })
      const offsets = Object.fromEntries(found.map(({ topic, partitions }) => [topic, Number(partitions[0].offset)]))
      return offsets.stuck === 5 && offsets.payments > 10 && offsets
    }
    const committed = await eventually('the group has read into the open transaction', committedOffsets, WAIT_MS)
    const payments = applications.received.filter(({ topic, value }) => topic === 'payments' && value === 'commit')

    const selection = Object.keys(TOPICS).flatMap((topic) => ['--topic', topic])
    dump = new Program({ args: ['dump', '-b', servers, '-o', dir, ...selection, '--rate', '50K', '--timeout', '5m'] })
    await eventually('the dump has begun', () => existsSync(join(dir, 'accounts-0')), WAIT_MS)
    // The dump is suspended, so that compaction and retention overtake it on a machine of any speed.
    dump.signal('SIGSTOP')
    const [{ high }] = await admin.fetchTopicOffsets('events')
    await write('accounts', KEYS, 'new')
    const isCleaned = async () =>
      Number((await admin.fetchTopicOffsets('events'))[0].low) >= Number(high) &&
      (await kcat(servers, '-C', '-t', 'accounts', '-c', '1', '-q', '-f', '%S')) === '3'
    await eventually('compaction and retention have run', isCleaned, WAIT_MS)
    dump.signal('SIGCONT')
    assert.equal((await dump.exited).code, 0, dump.stderr)
    assert.match(dump.stderr, /stuck-0 ends at offset 3, where an open transaction begins/)
    // The last of these transactions may still have been open.
    return { committed, payments: payments.slice(0, -2).map(({ offset }) => `${offset} commit`) }
  } finally {
    await Promise.all([dump?.kill(), applications.stop()])
  }
}

/** Loads the dump into three nodes, whose clients have started before them. Returns a summary. */
export async function loadBesideClients(dir, { committed, payments }) {
  const port = await freePortRow(3)
  const servers = [0, 1, 2].map((at) => `127.0.0.1:${port + at}`).join()
  const applications = new Applications(servers)
  const produce = async () => {
    const producer = await applications.connect('producer')
    for (const topic of CONSUMED) await producer.send({ topic, messages: [{ value: 'later' }] })
  }
  const retrying = [applications.consume(), produce()]
  const cluster = new Program({ args: ['start', '--brokers', '3', '--port', String(port), '--load', dir] })
  try {
    await Promise.all([ready(cluster), ...retrying])
    const { received } = applications
    const hasLater = (topic) => received.some((record) => record.topic === topic && record.value === 'later')
    await eventually('the group has the new records', () => CONSUMED.every(hasLater), WAIT_MS)
    const again = received.filter(({ topic, offset, value }) => value !== 'later' && offset < committed[topic])
    assert.deepEqual(again, [], 'no committed record is read again')
    const values = new Map((await linesOf(servers, 'accounts', '%k %s')).map((line) => line.split(' ', 2)))
    assert.deepEqual([...values.keys()].sort(), KEYS.toSorted())
    assert(![...values.values()].includes('old'), 'every key has the value that it got during the dump')
    const loaded = await linesOf(servers, 'payments', '%o %s')
    assert.deepEqual(loaded.slice(0, payments.length), payments)
    assert(!loaded.some((line) => line.endsWith('abort')))
    return `${values.size} of ${KEYS.length} keys, ${again.length} records read again`
  } finally {
    await applications.stop().finally(() => cluster.kill())
  }
}
