// Tests `odradek dump`, which copies the data of a cluster into files. A new cluster that has loaded these files must
// look the same to clients as the source cluster. Incident.java writes the test data to the source cluster.
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startBroker, startCluster } from '../../../dist/index.mjs'
import { run as odradek, startBrokerProcess } from '../../../test/node/broker-process.ts'
import { java, SharedNode } from '../../comparisons/apache/node.js'
import { eventually, run, scenario } from '../../lib/runner.js'
import { kcat } from './kcat.js'
import { dumpWhileInUse, loadBesideClients } from './live.js'

const TOPICS = ['compacted', 'truncated', 'transactional']
const PARTITIONS = [0, 1, 2, 3, 4]
/**
 * The total number of records in the three test topics. Each partition has 21 records in the compacted topic, 263 in
 * the truncated topic, and 15 committed records in the transactional topic.
 */
const RECORDS = PARTITIONS.length * (21 + 263 + 15)
const CONFIG = {
  'log.cleaner.backoff.ms': 200,
  'group.consumer.assignment.interval.ms': 0,
  'log.retention.check.interval.ms': 500,
  'log.initial.task.delay.ms': 0,
}
const SCHEMAS = {
  unused: { schema: '"int"' },
  money: { schema: { type: 'record', name: 'Money', fields: [{ name: 'cents', type: 'long' }] } },
  'orders-value': { schema: { type: 'record', name: 'Order', fields: [{ name: 'total', type: 'Money' }] } },
}
const ORDER_ID = 3
const OPTIONS = { deadlineMs: 300_000 }

const dir = mkdtempSync(join(tmpdir(), 'odradek-dump-'))
process.on('exit', () => rmSync(dir, { recursive: true, force: true }))

/**
 * Returns all committed records as kcat prints them, together with the start offset and the end offset of each
 * partition.
 */
async function recordsAt(servers) {
  const end = '<end of record>'
  const format = `%t %p %o %T %k [%h] %S %s${end}`
  const printed = await Promise.all(TOPICS.map((topic) => kcat(servers, '-C', '-t', topic, '-e', '-q', '-f', format)))
  const records = printed.flatMap((text) => text.split(end).slice(0, -1)).sort()
  assert.equal(records.length, RECORDS)
  const query = (time) => TOPICS.flatMap((topic) => PARTITIONS.flatMap((at) => ['-t', `${topic}:${at}:${time}`]))
  const offsetsAt = async (time) => (await kcat(servers, '-Q', ...query(time))).split('\n').sort()
  return { records, starts: await offsetsAt(-2), ends: await offsetsAt(-1) }
}

const jsonAt = async (url) => (await fetch(url)).json()

async function dump(servers, name, ...args) {
  const { code, stdout, stderr } = await odradek(['dump', '-b', servers, '-o', join(dir, name), ...args])
  assert.deepEqual({ code, stderr }, { code: 0, stderr: '' })
  return stdout.trim()
}

/** Apache Kafka never delivers a batch that exceeds the window of a quota. */
async function checkQuota(servers) {
  const file = join(dir, 'large-record')
  writeFileSync(file, 'x'.repeat(900_000))
  await odradek(['quotas', 'set', '--client-id', 'odradek-dump', 'consumer_byte_rate=10240', '-b', servers])
  await kcat(servers, '-P', '-t', 'large', file)
  const { code, stderr } = await odradek(['dump', '-b', servers, '-o', join(dir, 'quota'), '--topic', 'large'])
  assert.match(stderr, /a quota allows no progress/)
  assert.equal(code, 1)
}

scenario(
  'a dump of Apache Kafka is loaded into one broker',
  async ({ note }) => {
    const apache = await SharedNode.create({ ...CONFIG, 'transaction.state.log.num.partitions': 1 })
    const registry = await startBroker({ schemaRegistry: { schemas: SCHEMAS } })
    let loaded
    try {
      await apache.format('apache')
      await apache.start('apache')
      assert.equal(await dump(apache.bootstrap, 'empty'), '0 records, 0 groups, 0 schemas')
      assert.match(
        await kcat(apache.bootstrap, '-L'),
        / 0 topics/,
        'a dump creates no topic, not even an internal topic',
      )
      await java('Incident', 'fill', apache.bootstrap, String(ORDER_ID))
      const topics = TOPICS.flatMap((topic) => ['--topic', topic])
      const summary = await dump(apache.bootstrap, 'apache', ...topics, '--schema-registry', registry.schemaRegistryUrl)
      assert.equal(summary, '1,495 records, 2 groups, 2 schemas')
      loaded = await startBrokerProcess({ args: ['--load', join(dir, 'apache'), '--schema-registry', '0'] })
      assert.deepEqual(await recordsAt(loaded.bootstrap), await recordsAt(apache.bootstrap))
      const resumed = await java('Incident', 'resume', apache.bootstrap)
      assert.match(resumed, /^classic truncated-4@44 key-44$.*^consumer transactional-4@15 key-13$/ms)
      assert.equal(await java('Incident', 'resume', loaded.bootstrap), resumed)
      const url = /^schema registry: (\S+)/m.exec(loaded.program.stdout)[1]
      const named = (await jsonAt(`${registry.schemaRegistryUrl}/schemas`)).filter(
        ({ subject }) => subject !== 'unused',
      )
      assert.deepEqual(await jsonAt(`${url}/schemas`), named)
      await checkQuota(apache.bootstrap)
      note(summary)
    } finally {
      await Promise.all([loaded?.program.kill(), registry.stop(), apache.kill()])
      await apache.remove()
    }
  },
  OPTIONS,
)

scenario(
  'a dump of three nodes, whose leader is killed meanwhile, is loaded into three nodes',
  async ({ note }) => {
    const source = await startCluster({ config: CONFIG, schemaRegistry: { schemas: SCHEMAS } })
    let loaded
    try {
      await java('Incident', 'fill', source.bootstrapServers, String(ORDER_ID))
      const expected = await recordsAt(source.bootstrapServers)
      const resumed = await java('Incident', 'resume', source.bootstrapServers)
      // The test kills node 2 while `odradek dump` runs. To make sure that the kill affects the dump, node 2 is made
      // the leader of all partitions of the largest topic, and is the dump's only bootstrap server.
      for (const partition of PARTITIONS) await source.moveLeader('truncated', partition, 2)
      const args = ['--rate', '100K', '--schema-registry', source.schemaRegistryUrl]
      const dumping = dump(source.node(2).bootstrapServers, 'odradek', ...args)
      await eventually('the dump has begun', () => existsSync(join(dir, 'odradek', 'truncated-0')))
      await source.node(2).kill()
      assert(!existsSync(join(dir, 'odradek', 'truncated-4')), 'the leader was killed before the dump had its records')
      assert.equal(await dumping, '1,495 records, 2 groups, 3 schemas')
      note(await dumping)
      loaded = await startCluster({ config: CONFIG, load: join(dir, 'odradek'), schemaRegistry: true })
      assert.equal(await java('Incident', 'resume', loaded.bootstrapServers), resumed)
      for (const id of [1, 2, 3]) {
        for (const topic of TOPICS) for (const partition of PARTITIONS) await loaded.moveLeader(topic, partition, id)
        assert.deepEqual(await recordsAt(loaded.bootstrapServers), expected, `the replicas on node ${id}`)
        const schemas = await jsonAt(`${loaded.node(id).schemaRegistryUrl}/schemas`)
        assert.deepEqual(schemas, await jsonAt(`${source.schemaRegistryUrl}/schemas`))
      }
    } finally {
      await Promise.all([source.stop(), loaded?.stop()])
    }
  },
  OPTIONS,
)

scenario(
  'a backup of Apache Kafka in use is restored beside retrying clients',
  async ({ note }) => {
    const apache = await SharedNode.create({ ...CONFIG, 'transaction.state.log.num.partitions': 1 })
    let before
    try {
      await apache.format('odradek')
      await apache.start('apache')
      before = await dumpWhileInUse(apache.bootstrap, join(dir, 'apache-in-use'))
    } finally {
      await apache.kill()
      await apache.remove()
    }
    note(await loadBesideClients(join(dir, 'apache-in-use'), before))
  },
  OPTIONS,
)

scenario(
  'a backup of three nodes in use is restored beside retrying clients',
  async ({ note }) => {
    const source = await startCluster({ config: CONFIG })
    const before = await dumpWhileInUse(source.bootstrapServers, join(dir, 'in-use')).finally(() => source.stop())
    note(await loadBesideClients(join(dir, 'in-use'), before))
  },
  OPTIONS,
)

await run('dump', { ownNodes: true })
