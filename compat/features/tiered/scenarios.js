// Ledger.java writes transactions to a tiered topic. Each `read` checks every committed record and some timestamps.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { openBucket } from '../../../src/tools/dump/open-bucket.ts'
import { checkContract, listed } from '../../../test/base/system/object-stores/contract.ts'
import { run as odradek, Program, startBrokerProcess } from '../../../test/node/broker-process.ts'
import { programsOf } from '../../../test/soak/apache-kafka.ts'
import { COMBINED, Nodes, ODRADEK } from '../../../test/soak/nodes.ts'
import { directoryStoreConfig, QUICK_TIERING } from '../../../test/soak/tiering.ts'
import { JAVA } from '../../comparisons/apache/node.js'
import { eventually, run, scenario } from '../../lib/runner.js'
import { SERVERS, withServer } from './servers.js'

/** The size of a segment, and the local retention. */
const MIB = 1 << 20
const APACHE = 2
const WAIT_MS = 120_000
const DEADLINE = { deadlineMs: 480_000 }
const CONFIG = { ...QUICK_TIERING, 'transaction.state.log.num.partitions': 2, 'offsets.topic.num.partitions': 2 }

/** Runs `use` with a cluster, and with a function that sends a command to Ledger.java and returns its answer. */
async function withCluster(options, note, use) {
  const nodes = await Nodes.start({ random: new SeededRandom(randomInt(2 ** 31)), ...options })
  const client = new Program({ command: [...JAVA, 'Ledger', nodes.bootstrap.join()] })
  let asked = 0
  const ledger = async (...words) => {
    const line = asked++
    client.child.stdin.write(`${words.join(' ')}\n`)
    const timer = setTimeout(() => client.kill(), WAIT_MS)
    const answer = client.waitFor(words.join(' '), ({ stdout }) => stdout.split('\n').slice(0, -1)[line])
    return Number(await answer.finally(() => clearTimeout(timer)))
  }
  try {
    await use(nodes, ledger)
  } catch (error) {
    nodes.end()
    note(nodes.describe())
    throw error
  } finally {
    nodes.end()
    await client.kill()
    nodes.remove()
  }
}

/** Returns the base offsets of the segments on a node's own disk. */
const localSegments = (node) =>
  readdirSync(join(node.property('log.dirs'), 'ledger-0'))
    .filter((name) => name.endsWith('.log'))
    .sort()
    .map((name) => Number.parseInt(name, 10))

const untilShrunk = (...nodes) =>
  eventually(
    () => `the local logs shrink: ${nodes.map(localSegments).join(' and ')}`,
    () => nodes.every((node) => localSegments(node).length <= 3),
    WAIT_MS,
  )

async function commandOn({ bootstrap }, line, input) {
  const { code, stdout, stderr } = await odradek([...line.split(' '), '-b', bootstrap], { input })
  assert.equal(code, 0, stderr)
  return stdout
}

async function checkServer(server) {
  const open = (address, changes) => openBucket(address, { environment: { ...server.environment, ...changes } })
  await checkContract(await open('s3://bucket/contract'), 8 * MIB)
  const store = await open('s3://bucket/contract')
  await server.fetch('/contract/interrupted?uploads', { method: 'POST' })
  assert.ok(await server.hasUnfinishedUpload())
  await store.delete('interrupted')
  assert.ok(!(await server.hasUnfinishedUpload()))
  const stranger = await open('s3://bucket', { AWS_SECRET_ACCESS_KEY: 'wrong' })
  await assert.rejects(stranger.put('a', [Buffer.alloc(6 * MIB)]), { code: 'refused' })
  await assert.rejects((await open('s3://no-bucket')).get('a', 1), { message: /NoSuch/ })
}

async function killInMultipartUpload(server) {
  const dataDir = join(server.dir, 'broker')
  const start = (more) => {
    const settings = Object.entries({ ...CONFIG, ...more }).flatMap((pair) => ['-c', pair.join('=')])
    return startBrokerProcess({
      args: ['-d', dataDir, '--tiered-storage=s3://bucket/large', ...settings],
      env: server.environment,
    })
  }
  // At this rate the upload stays unfinished for a quarter of a minute.
  let broker = await start({ 'remote.log.manager.copy.max.bytes.per.second': 2 * MIB })
  const command = (line, input) => commandOn(broker, line, input)
  try {
    const lines = Array.from({ length: 400 }, (_, at) => `${''.padEnd(100_000, `${at},`)}\n`).join('')
    await command('topics create large')
    await command('produce large', lines)
    await command('configs alter topic large --add-config remote.storage.enable=true --add-config local.retention.ms=1')
    await eventually('a multipart upload begins', server.hasUnfinishedUpload, WAIT_MS)
    await broker.program.kill()
    broker = await start()
    await eventually(
      'the segment leaves the disk',
      () => !existsSync(join(dataDir, `large-0/${'0'.repeat(20)}.log`)),
      WAIT_MS,
    )
    await eventually('the parts are removed', async () => !(await server.hasUnfinishedUpload()), WAIT_MS)
    assert.ok((await command('consume large --from-beginning --exit')) === lines, 'all records are read back')
  } finally {
    await broker.program.kill()
  }
}

async function rehearseBesideOwner(server) {
  const reader = await server.readOnly()
  const settings = Object.entries(CONFIG).flatMap((pair) => ['-c', pair.join('=')])
  const brokers = []
  const start = async (name, env, ...flags) => {
    const args = ['-d', join(server.dir, name), '--tiered-storage=s3://bucket/live', ...settings, ...flags]
    brokers.push(await startBrokerProcess({ args, env }))
    return brokers.at(-1)
  }
  const rehearse = () => start('trial', reader.environment, '--restore', '--rehearse')
  const read = (broker) => commandOn(broker, 'consume events --from-beginning --exit')
  let written = ''
  try {
    const refused = (
      await openBucket('s3://bucket', {
        environment: { ...reader.environment, AWS_ENDPOINT_URL_S3: server.environment.AWS_ENDPOINT_URL_S3 },
      })
    ).put('a', [])
    await assert.rejects(refused, { code: 'refused' })
    const owner = await start('owner', server.environment)
    const produce = async () => {
      const lines = `${written.length}\n`.repeat(100)
      await commandOn(owner, 'produce events', lines)
      written += lines
    }
    const besideWrites = async (work) => (await Promise.all([work, produce()]))[0]
    await commandOn(owner, 'topics create events --config remote.storage.enable=true --config local.retention.ms=1')
    await produce()
    const uploaded = written
    await eventually(
      'the first segment leaves the disk',
      () => !existsSync(join(server.dir, `owner/events-0/${'0'.repeat(20)}.log`)),
      WAIT_MS,
    )
    let trial = await besideWrites(rehearse())
    assert.match(trial.program.stderr, /rehearsal: events has 1 partition, .* Nothing is written to the store\./)
    const history = await read(trial)
    assert.ok(history.startsWith(uploaded) && written.startsWith(history), 'the rehearsal serves what was uploaded')
    await besideWrites(commandOn(trial, 'produce events', 'mine\n'))
    trial.program.signal('SIGTERM')
    await trial.program.exited
    trial = await besideWrites(rehearse())
    assert.equal(await read(trial), `${history}mine\n`)
    await besideWrites(commandOn(trial, 'topics delete events'))
    trial.program.signal('SIGTERM')
    await trial.program.exited
    assert.equal(await read(owner), written)
    assert.deepEqual([...reader.methods], ['GET'])
  } finally {
    reader.close()
    await Promise.all(brokers.map(({ program }) => program.kill()))
  }
}

async function writeThroughKills(server, nodes, ledger) {
  const killLeader = async (during) => {
    const leader = nodes.node(await ledger('leader'))
    const newest = localSegments(leader).at(-1)
    const kill = async () => {
      await eventually('a segment is closed', () => localSegments(leader).at(-1) > newest, WAIT_MS)
      await leader.kill()
    }
    await Promise.all([during(), kill()])
    await leader.start()
  }
  await ledger('create', '1,2,3', MIB)
  await ledger('write', 3 * MIB)
  await killLeader(() => ledger('write', 3 * MIB))
  await server.kill()
  const unsent = Math.max(...nodes.all.flatMap(localSegments))
  await killLeader(() => ledger('write', 4 * MIB))
  for (const node of nodes.all) assert.ok(localSegments(node)[0] <= unsent, 'what is not uploaded stays on the disks')
  await server.start()
  await ledger('write', 2 * MIB)
  await untilShrunk(...nodes.all)
}

async function dumpAndLoad(nodes, ledger, records) {
  const { code, stdout, stderr } = await odradek(['dump', '-b', nodes.bootstrap.join(), '-o', 's3://bucket/monday'])
  assert.equal(code, 0, stderr)
  assert.equal(stdout, `${records.toLocaleString('en-US')} records, 0 groups, 0 schemas\n`)
  const { program, bootstrap } = await startBrokerProcess({ args: ['--brokers', '3', '--load', 's3://bucket/monday'] })
  try {
    await ledger('read', bootstrap)
  } finally {
    program.signal('SIGTERM')
    await program.exited
  }
}

async function loseAllDisks(nodes, ledger) {
  const committed = await ledger('commit')
  const dump = await odradek(['dump', '-b', nodes.bootstrap.join(), '--skip-tiered', '-o', 's3://bucket/tuesday'])
  assert.match(dump.stdout, /^[\d,]+ records?, 1 group, 0 schemas\n$/, dump.stderr)
  await Promise.all(nodes.all.map((node) => node.kill()))
  for (const node of nodes.all) rmSync(node.property('log.dirs'), { recursive: true })
  const flagsOf = ({ id }) => [
    '-c',
    'odradek.await.load=true',
    ...(id === 1 ? ['--restore', '--load', 's3://bucket/tuesday'] : []),
  ]
  await Promise.all(
    nodes.all.map((node) =>
      node.start({ ...ODRADEK, start: (file) => new Program({ args: ['start', '--config', file, ...flagsOf(node)] }) }),
    ),
  )
  const records = await ledger('restored', nodes.bootstrap)
  assert.equal(await ledger('position'), committed)
  await ledger('write', 1)
  await ledger('read', nodes.bootstrap)
  return records
}

for (const name of Object.keys(SERVERS)) {
  scenario(`${name}: objects, ranges, multipart uploads and refusals`, () => withServer(name, checkServer), DEADLINE)

  scenario(
    `${name}: a kill in a multipart upload leaves no parts`,
    () => withServer(name, killInMultipartUpload),
    DEADLINE,
  )

  scenario(
    `${name}: twelve times the local retention survives kills of leaders and the store, a dump of it is loaded, and it is restored without its disks`,
    ({ note }) =>
      withServer(name, (server) => {
        Object.assign(process.env, server.environment)
        const config = { ...CONFIG, 'odradek.tiered.storage': 's3://bucket/tiered' }
        return withCluster({ roles: COMBINED, config }, note, async (nodes, ledger) => {
          await writeThroughKills(server, nodes, ledger)
          await server.kill()
          const [records] = await Promise.all([ledger('read', nodes.bootstrap), server.start()])
          note(`${records} records; the local logs begin at ${nodes.all.map((node) => localSegments(node)[0])}`)
          await dumpAndLoad(nodes, ledger, records)
          note(`${await loseAllDisks(nodes, ledger)} records are restored`)
          await ledger('delete')
          const store = await openBucket('s3://bucket/tiered')
          await eventually(
            "the topic's objects are removed",
            async () => !JSON.stringify(await listed(store)).includes('ledger-'),
            WAIT_MS,
          )
          for (const { log } of nodes.all) assert.doesNotMatch(log, /hush/)
        })
      }),
    DEADLINE,
  )
}

scenario(
  'minio: a rehearsal with a read-only key writes, restarts and deletes a topic beside the producing owner',
  () => withServer('minio', rehearseBesideOwner),
  DEADLINE,
)

scenario(
  'mixed: Odradek and Apache Kafka each read what the other has uploaded, and start a new replica from it',
  async ({ note }) => {
    const dir = mkdtempSync(join(tmpdir(), 'odradek-store-'))
    const config = { ...CONFIG, ...directoryStoreConfig(dir, 2), 'transaction.state.log.replication.factor': 2 }
    const options = { roles: [['broker', 'controller'], ['broker']], config, program: programsOf([APACHE]) }
    await withCluster(options, note, async (nodes, ledger) => {
      await ledger('create', 1, MIB)
      for (const [from, to] of [nodes.all, nodes.all.toReversed()]) {
        await ledger('write', 5 * MIB)
        // FINDINGS.md says why no aborted transaction may reach into the first local segment of Apache Kafka.
        if (to.id === APACHE) await ledger('write-without-aborts', 3 * MIB)
        await untilShrunk(from)
        const [localStart] = localSegments(from)
        await ledger('move', to.id)
        await eventually(`node ${to.id} leads`, async () => (await ledger('leader')) === to.id)
        assert.ok(localSegments(to)[0] >= localStart && localStart > 0, 'the new replica copies only the local log')
        note(
          `node ${to.id} serves ${await ledger('read', nodes.bootstrap)} records, up to ${localStart} from the store`,
        )
      }
      await ledger('write', 1)
      await ledger('read', nodes.bootstrap)
      await ledger('delete')
      const isEmpty = () => readdirSync(join(dir, 'kafka-tiered-storage')).every((name) => name === 'odradek')
      await eventually('the segments of both are removed', isEmpty, WAIT_MS)
    }).finally(() => rmSync(dir, { recursive: true, force: true }))
  },
  DEADLINE,
)

await run('tiered', { ownNodes: true })
