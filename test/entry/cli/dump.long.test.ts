import fs, { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { frame } from '../../../src/registry/records/framing.ts'
import { DumpError } from '../../../src/tools/dump/manifest.ts'
import { PartitionWriter } from '../../../src/tools/dump/partition-writer.ts'
import { Dump } from '../../../src/tools/dump/reader.ts'
import { PartitionCopy } from '../../../src/tools/dump/take/partition-copy.ts'
import { DumpWriter } from '../../../src/tools/dump/writer.ts'
import { withoutFileModes } from '../../platform.ts'
import { start } from '../../tools/controls/setup.ts'
import { batchAt, groupAt, makeDump, offsetsIn, pathsOf, positionsOf, rangesOf } from '../../tools/dump/setup.ts'
import { until } from '../../until.ts'
import { runCommand } from './command.ts'

const T = Date.now() - 60_000

const dump = ({ bootstrapServers }: { bootstrapServers: string }, dir: string, ...args: string[]) =>
  runCommand(['dump', '-b', bootstrapServers, '-o', dir, ...args])

/**
 * Returns the offsets of all records, including transaction markers, in the files that `odradek dump` has written to
 * `dir`.
 */
async function offsetsInFiles(dir: string): Promise<number[]> {
  const opened = await Dump.open(dir)
  const offsets: number[] = []
  for await (const chunk of opened.batches(opened.manifest.topics[0]!, 0))
    for (const batch of chunk) for (const { offset } of readRecords(batch)) offsets.push(offset)
  return offsets
}

t.test('odradek dump copies the topics and groups of a cluster to files', async (t) => {
  const path = pathsOf(t)
  const batches = [
    batchAt([7, 9, 10], { timestamp: T, codec: Codec.GZIP }),
    batchAt([20, 21, 22], { timestamp: T + 10, codec: Codec.LZ4 }),
  ]
  const topics = [
    { name: 'orders', configs: { 'cleanup.policy': 'compact' }, partitions: [batches, 4] },
    { name: 'other', partitions: [[batchAt([0])]] },
  ]
  const groups = [groupAt('billing', 'orders', 9), groupAt('audit', 'other', 1)]
  const config = { 'message.max.bytes': 2_000_000, 'log.segment.bytes': 2 ** 24 }
  const { broker: source } = await start(
    t,
    {},
    { load: makeDump(path('made'), topics, { groups }), schemaRegistry: true, config },
  )
  const contentOf = async (dir: string) => {
    const { topics, groups } = (await Dump.open(dir)).manifest
    return [...topics.map(({ name }) => name), ...groups.map(({ groupId }) => groupId)].sort()
  }

  t.test(
    'without --topic and --group, all groups and all non-internal topics are copied, and a broker that loads the files has the same records',
    async (t) => {
      t.same(await dump(source, path('all')), { code: 0, stdout: '7 records, 2 groups, 0 schemas\n', stderr: '' })
      t.same(await contentOf(path('all')), ['audit', 'billing', 'orders', 'other'])
      const { configs } = (await Dump.open(path('all'))).manifest.topics[0]!
      t.same(configs, { 'cleanup.policy': 'compact', 'max.message.bytes': '2000000' })
      const { broker } = await start(t, {}, { load: path('all') })
      t.same(await broker.messages('orders'), await source.messages('orders'))
      t.same(await rangesOf(broker.bootstrapServers, 'orders'), ['7..23', '4..4'])
      t.same(await positionsOf(broker.bootstrapServers, 'billing'), ['orders-0@9 note'])
      t.match(await runCommand(['dump-log', '--records', path('all')]), { code: 0, stdout: /v21/ })
    },
  )

  t.test('the written files can be read only by their owner', { skip: withoutFileModes }, async (t) => {
    const files = ['', ...readdirSync(path('all'), { recursive: true, encoding: 'utf8' })]
    t.same(new Set(files.map((file) => statSync(path('all', file)).mode & 0o777)), new Set([0o700, 0o600]))
  })

  t.test(
    '--topic also dumps the groups that have committed offsets for the topic, and --group also dumps the topics for which the group has committed offsets',
    async (t) => {
      await dump(source, path('topic'), '--topic', 'orders')
      t.same(await contentOf(path('topic')), ['billing', 'orders'])
      await dump(source, path('group'), '--group', 'audit')
      t.same(await contentOf(path('group')), ['audit', 'other'])
    },
  )

  t.test(
    '--since and --until can select part of a batch, and a group whose committed offset is outside the dumped range is reported',
    async (t) => {
      const range = ['--since', String(T + 2), '--until', String(T + 12)]
      const { stdout, stderr } = await dump(source, path('cut'), '--topic', 'orders', ...range)
      t.match(stdout, /^3 records/)
      t.match(stderr, /group billing is at offset 9 of orders-0, but the dump reaches from 10 to 22/)
      t.same(await offsetsInFiles(path('cut')), [10, 20, 21])
      const { broker } = await start(t, {}, { load: path('cut') })
      t.same(await broker.messages('orders'), (await source.messages('orders')).slice(2, 5))
      t.same(await rangesOf(broker.bootstrapServers, 'orders'), ['10..22', '4..4'])
    },
  )

  t.test(
    'with --until, the dumped end offset is the offset of the first excluded record, even if compaction left a gap before that record',
    async (t) => {
      await dump(source, path('gap'), '--topic', 'orders', '--until', String(T + 5))
      const { broker } = await start(t, {}, { load: path('gap') })
      t.same(await rangesOf(broker.bootstrapServers, 'orders'), ['7..20', '4..4'])
    },
  )

  t.test(
    'records below the log start offset are not dumped, even if later records of the same batch are',
    async (t) => {
      await source.produce('short', ['deleted', 'kept'])
      await runCommand(['topics', 'truncate', 'short', '--to-offset', '1', '-b', source.bootstrapServers])
      await dump(source, path('short'), '--topic', 'short')
      t.same(await offsetsInFiles(path('short')), [1])
    },
  )

  t.test('invalid arguments are refused, and no output directory is left behind', async (t) => {
    const refusals = {
      '--topic none': /none/,
      '--topic _schemas': /_schemas is internal/,
      '--group none': /Group none does not exist/,
      '--topic orders --group audit': /Group audit has no offsets in the topics/,
      '--since -1h --until -2h': /--until -2h must be later/,
      '--rate fast': /--rate fast: write bytes per second/,
    }
    for (const [args, stderr] of Object.entries(refusals))
      t.match(await dump(source, path('refused'), ...args.split(' ')), { code: 1, stderr }, args)
    t.notOk(existsSync(path('refused')))
    t.match(await dump(source, path('all')), { code: 1, stderr: /all is not empty/ })
    t.same(await contentOf(path('all')), ['audit', 'billing', 'orders', 'other'])
  })

  t.test(
    'by default, every file and directory of the dump is synced, and the directory above the dump',
    { skip: withoutFileModes },
    async (t) => {
      const synced = new Set<number>()
      const fsync = t.capture(fs, 'fsyncSync', (descriptor: number) => void synced.add(fs.fstatSync(descriptor).ino))
      syncBuiltinESMExports()
      await dump(source, path('unsynced'), '--no-sync')
      t.equal(synced.size, 0)
      const result = await dump(source, path('synced'))
      fsync.restore()
      syncBuiltinESMExports()
      t.match(result, { code: 0 })
      const files = ['..', '', ...readdirSync(path('synced'), { recursive: true, encoding: 'utf8' })]
      t.same(
        files.filter((file) => !synced.has(statSync(path('synced', file)).ino)),
        [],
      )
    },
  )

  t.test('lost connections and leader errors do not end the dump', async (t) => {
    source.faults.disconnect('Fetch', { times: 1 })
    source.faults.error('ListOffsets', 'NOT_LEADER_OR_FOLLOWER', { times: 1 })
    t.match(await dump(source, path('retried'), '--topic', 'orders'), { code: 0, stdout: /^6 records/ })
  })
})

t.test(
  'odradek dump needs only the documented ACLs, and if access to a topic is denied, it fails and leaves no files behind',
  async (t) => {
    const path = pathsOf(t)
    const config = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin;User:ANONYMOUS',
    }
    const topics = ['open', 'blind', 'unreadable', 'hidden'].map((name) => ({ name, partitions: [[batchAt([3])]] }))
    const load = makeDump(path('made'), topics, {
      groups: [groupAt('billing', 'open', 3), groupAt('audit', 'open', 4)],
    })
    const { broker } = await start(t, {}, { load, config, sasl: { users: { admin: 'secret', ann: 'secret' } } })
    const loginOf = (user: string) => {
      const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="secret";`
      writeFileSync(path(user), `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}`)
      return ['--command-config', path(user)]
    }
    const allow = async (acl: string) => {
      const add = ['acls', 'add', '--allow-principal', 'User:ann', ...acl.split(' '), '-b', broker.bootstrapServers]
      t.match(await runCommand([...add, ...loginOf('admin')]), { code: 0 })
    }
    for (const acl of [
      '--topic blind --operation Read',
      '--topic open --operation Read --operation DescribeConfigs',
      '--topic unreadable --operation Describe',
      '--group billing --operation Describe',
    ])
      await allow(acl)
    const dumpAsAnn = (dir: string, ...args: string[]) => dump(broker, path(dir), ...args, ...loginOf('ann'))
    const without = (...parts: string[]) => parts.flatMap((part) => ['--without', part])
    const own = ['--topic', 'open', '--group', 'billing']
    t.match(await dumpAsAnn('open', ...own, ...without('schemas')), { code: 0, stdout: '1 record, 1 group, 0 schemas' })
    t.match(await dumpAsAnn('bare', '--topic', 'blind', ...without('schemas', 'groups', 'configs')), {
      code: 0,
      stdout: '1 record, 0 groups, 0 schemas',
      stderr: /schemas are left out.*groups are left out.*configs are left out/s,
    })
    mkdirSync(path('denied'))
    for (const [args, stderr] of [
      [own, /lack schemas, .* or give --without schemas/],
      [['--topic', 'open'], /lack groups, .*name each with --group.* or give --without groups/],
      [['--topic', 'blind', ...without('groups')], /lack configs, .*those of blind: .* or give --without configs/],
      [without('schemas', 'groups', 'configs'), /Topic unreadable, .*TOPIC_AUTHORIZATION_FAILED/],
      [['--topic', 'hidden', ...without('groups')], /hidden.*TOPIC_AUTHORIZATION_FAILED/],
      [[...own, ...without('groups')], /contradicts --group/],
    ] as const)
      t.match(await dumpAsAnn('denied', ...args), { code: 1, stderr })
    t.match(await dumpAsAnn('denied', '--group', 'audit'), { code: 1, stderr: /audit .*may not describe it/ })
    t.same(readdirSync(path('denied')), [])
    for (const acl of ['--group * --operation Describe', '--topic _schemas --operation Read']) await allow(acl)
    const whole = { code: 0, stdout: '1 record, 2 groups, 0 schemas\n', stderr: '' }
    t.same(await dumpAsAnn('whole', '--topic', 'open'), whole)
  },
)

t.test(
  'odradek dump leaves out aborted records and open transactions, and changes nothing in the cluster that it reads',
  async (t) => {
    const path = pathsOf(t)
    const { broker: source, kafka } = await start(t, ['a'])
    const producer = kafka.producer({ transactionalId: 'tx' })
    await producer.connect()
    for (const end of ['commit', 'abort', 'open'] as const) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'a', messages: [{ value: end }, { value: end }] })
      if (end !== 'open') await transaction[end]()
    }
    await producer.disconnect()
    const before = source.activity.requests().length
    t.match(await dump(source, path('dump')), {
      stdout: /^2 records, 0 groups/,
      stderr: /a-0 ends at offset 6, where an open/,
    })
    const sent = new Set(
      source.activity
        .requests()
        .slice(before)
        .map(({ api }) => api),
    )
    t.same([...sent].sort(), [
      'ApiVersions',
      'DescribeAcls',
      'DescribeClientQuotas',
      'DescribeConfigs',
      'DescribeGroups',
      'DescribeUserScramCredentials',
      'Fetch',
      'ListGroups',
      'ListOffsets',
      'Metadata',
    ])
    t.same(await offsetsInFiles(path('dump')), [0, 1, 2, 5], 'the files have two records and two markers')
    t.match(await dump(source, path('none'), '--topic', 'new'), { code: 1 })
    await t.rejects(source.messages('new'), /there is no topic new/)
    const { broker } = await start(t, {}, { load: path('dump') })
    t.same(await offsetsIn(broker, 'a'), [0, 1])
    t.same(await rangesOf(broker.bootstrapServers, 'a'), ['0..6'])
  },
)

t.test(
  'odradek dump also copies the schemas that the copied records use, with their references and compatibility levels',
  async (t) => {
    const path = pathsOf(t)
    const money = { type: 'record', name: 'Money', fields: [] }
    const order = { type: 'record', name: 'Order', fields: [{ name: 'total', type: 'Money' }] }
    const texts = { unused: '"int"', money, order, key: '"string"', byId: '"long"', byGuid: '"float"' }
    const schemas = Object.fromEntries(Object.entries(texts).map(([subject, schema]) => [subject, { schema }]))
    const { broker: source } = await start(t, ['a'], { schemaRegistry: { schemas } })
    const url = source.schemaRegistryUrl!
    const jsonAt = async (address: string) => (await fetch(address)).json() as Promise<{ guid: string }>
    const { guid } = await jsonAt(`${url}/subjects/byGuid/versions/1`)
    const id = (number: number) => frame(number, Buffer.alloc(0))
    await source.produce('a', [
      { key: id(4), value: id(3) },
      { value: 'x', headers: { __value_schema_id: id(5) } },
      { key: 'x', value: null, headers: { __key_schema_id: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') } },
      { key: Buffer.of(0), value: id(99) },
    ])
    await fetch(`${url}/subjects/key`, { method: 'DELETE' })
    for (const [config, compatibility] of Object.entries({ config: 'FULL', 'config/order': 'NONE' })) {
      const headers = { 'content-type': 'application/json' }
      await fetch(`${url}/${config}`, { method: 'PUT', headers, body: JSON.stringify({ compatibility }) })
    }
    const result = await dump(source, path('named'), '--topic', 'a', '--schema-registry', url)
    t.match(result, { stdout: '4 records, 0 groups, 5 schemas', stderr: /the registry does not have: 99\n/ })
    const { broker } = await start(t, {}, { load: path('named'), schemaRegistry: true })
    const all = '/schemas?deleted=true'
    const expected = ((await jsonAt(url + all)) as unknown as { id: number }[]).filter((schema) => schema.id !== 1)
    t.same(await jsonAt(broker.schemaRegistryUrl + all), expected)
    t.match(await dump(source, path('all'), '--schema-registry', url), { stdout: /6 schemas/ })
    t.match(await jsonAt(`${broker.schemaRegistryUrl}/config/order`), { compatibilityLevel: 'NONE' })
    const { broker: whole } = await start(t, {}, { load: path('all'), schemaRegistry: true })
    t.match(await jsonAt(`${whole.schemaRegistryUrl}/config`), { compatibilityLevel: 'FULL' })
  },
)

t.test('odradek dump handles failures of the source cluster while it is reading from that cluster', async (t) => {
  const path = pathsOf(t)
  const offsets = Array.from({ length: 8 }, (_, i) => 10 * i)
  const load = makeDump(path('made'), [
    { name: 'a', partitions: [offsets.map((at) => batchAt([at], { padding: 10_000 }))] },
  ])
  const hasBegun = (dir: string) => until(() => existsSync(join(dir, 'a-0')))

  t.test('the command continues if the bootstrap broker is killed while it is the partition leader', async (t) => {
    const cluster = await startCluster({ load })
    t.teardown(() => cluster.stop())
    await cluster.moveLeader('a', 0, 2)
    const dumping = dump(cluster.node(2), path('killed'), '--rate', '200K')
    await hasBegun(path('killed'))
    await cluster.node(2).kill()
    t.notOk(existsSync(path('killed', 'manifest.json')), 'the dump was under way')
    t.match(await dumping, { code: 0 })
    t.same(await offsetsInFiles(path('killed')), offsets)
  })

  t.test('the command fails if the coordinator of some groups is down and has no replacement', async (t) => {
    const config = { 'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 3 }
    const cluster = await startCluster({ load, config })
    t.teardown(() => cluster.stop())
    await positionsOf(cluster.bootstrapServers, 'billing')
    await cluster.node(3).stop()
    t.match(await dump(cluster.node(1), path('offline')), {
      code: 1,
      stderr: /would lack groups, since __consumer_offsets-\d has no leader/,
    })
    t.match(await dump(cluster.node(1), path('offline'), '--without', 'groups'), { code: 0 })
  })

  t.test('the command fails when the source cluster becomes unreachable', async (t) => {
    const { broker } = await start(t, {}, { load })
    const dumping = dump(broker, path('gone'), '--rate', '50K', '--timeout', '1s')
    await hasBegun(path('gone'))
    await broker.stop()
    t.match(await dumping, { code: 1, stderr: /No progress for 1 s: nothing listens on/ })
    t.notOk(existsSync(path('gone')))
  })

  t.test('the command reports the missing offsets if records are deleted before it can read them', async (t) => {
    const { broker } = await start(t, {}, { load })
    const dumping = dump(broker, path('late'), '--rate', '20K')
    await hasBegun(path('late'))
    await runCommand(['topics', 'truncate', 'a', '--to-offset', '71', '-b', broker.bootstrapServers])
    t.match(await dumping, { code: 0, stderr: /the offsets \d+ to 70 of a-0 were deleted before they were read/ })
    t.match((await Dump.open(path('late'))).manifest.topics[0]!.partitions, [{ startOffset: 0, endOffset: 71 }])
  })
})

t.test(
  'odradek dump copies all records unchanged when they arrive in many Fetch responses with small and large batches',
  async (t) => {
    const path = pathsOf(t)
    const paddings = [0, 8000, 8200, 700_000, 1, 65_536]
    const batches = Array.from({ length: 48 }, (_, at) => batchAt([at], { padding: paddings[at % paddings.length]! }))
    const { broker } = await start(t, {}, { load: makeDump(path('made'), [{ name: 'a', partitions: [batches] }]) })
    t.match(await dump(broker, path('dump')), { code: 0, stderr: '' })
    t.same(await offsetsInFiles(path('dump')), [...batches.keys()])
  },
)

t.test(
  'if `odradek dump` cannot write the file of one partition, it fails without a retry, even if a second partition has a retriable Fetch error',
  async (t) => {
    const path = pathsOf(t)
    const load = makeDump(path('made'), [{ name: 'a', partitions: [[batchAt([0])], [batchAt([0])]] }])
    const { broker } = await start(t, {}, { load })
    broker.faults.error('Fetch', 'NOT_LEADER_OR_FOLLOWER', { topic: 'a', partition: 1, times: 1 })
    let failures = 1
    const { append } = PartitionWriter.prototype
    t.capture(PartitionWriter.prototype, 'append', function (this: PartitionWriter, batches: readonly BatchView[]) {
      if (failures-- > 0) throw new DumpError('the disk is full')
      append.call(this, batches)
    })
    t.match(await dump(broker, path('dump')), { code: 1, stderr: /the disk is full/ })
  },
)

t.test('odradek dump reads the groups of a cluster that has only the APIs of Kafka 2.8', async (t) => {
  const path = pathsOf(t)
  const groups = [groupAt('audit', 'a', 4), groupAt('billing', 'a', 3)]
  const load = makeDump(path('made'), [{ name: 'a', partitions: [[batchAt([3])]] }], { groups })
  const { broker } = await start(t, {}, { load, asVersion: '2.8' })
  t.match(await dump(broker, path('dump')), { code: 0, stdout: /^1 record, 2 groups/ })
  t.same(new Set((await Dump.open(path('dump'))).manifest.groups), new Set(groups))
})

t.test(
  'the start offsets of a share group are unchanged after they are loaded into a broker and exported again with `odradek dump`',
  async (t) => {
    const path = pathsOf(t)
    const groups = [
      { groupId: 'jobs', type: 'share', offsets: [{ topic: 'a', partition: 0, offset: 4, metadata: '' }] },
    ]
    const load = makeDump(path('made'), [{ name: 'a', partitions: [[batchAt([3, 4])]] }], { groups })
    const { broker } = await start(t, {}, { load })
    await dump(broker, path('dump'))
    t.same((await Dump.open(path('dump'))).manifest.groups, groups)
  },
)

t.test('odradek dump connects with TLS and logs in with SCRAM', async (t) => {
  const path = pathsOf(t)
  const { broker } = await start(t, { a: { seed: ['x'] } }, { tls: true, sasl: { users: { ann: 'secret' } } })
  writeFileSync(path('ca.pem'), broker.tls!.ca)
  const properties = [
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${path('ca.pem').replaceAll('\\', '/')}`,
    'sasl.mechanism=SCRAM-SHA-256',
    'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret";',
  ]
  writeFileSync(path('client.properties'), properties.join('\n'))
  t.match(await dump(broker, path('dump'), '--command-config', path('client.properties')), {
    code: 0,
    stdout: /^1 record,/,
  })
})

t.test(
  'odradek dump converts a compressed message set of an old format to a batch with the same offsets',
  async (t) => {
    const records = ['a', 'b', 'c'].map((value, i) => ({
      offset: 5 + i,
      timestamp: T,
      key: null,
      value: Buffer.from(value),
    }))
    const old = BatchView.at(buildMessageSet({ magic: 1, codec: Codec.GZIP, records }))
    const files = new DumpWriter(pathsOf(t)('dump')).partition('a', 0)
    const written: BatchView[] = []
    const options = { isCompacted: false, onWritten: (batches: readonly BatchView[]) => written.push(...batches) }
    new PartitionCopy({ topic: 'a', partition: 0, offset: 6, end: 8 }, files, options).take([old], false)
    t.match([...readRecords(written[0]!)], [{ offset: 6, timestamp: T }, { offset: 7 }])
  },
)
