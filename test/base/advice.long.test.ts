import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { type ClusterCommands, clusterCommands, dumpLogCommand } from '../../src/base/advice.ts'
import { startCluster } from '../../src/index.ts'
import { STANDARD_AUTHORIZER } from '../api/authorization.ts'
import { batchOf, Wire } from '../api/harness.ts'
import { runCommand, wordsOf } from '../entry/cli/command.ts'
import { QUICK_TIERING } from '../soak/tiering.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { clientOf, start } from '../tools/controls/setup.ts'
import {
  connect,
  consume,
  doctor,
  fetched,
  findingOf,
  KEEP_SESSIONS,
  producerOf,
  send,
} from '../tools/findings/setup.ts'
import { until } from '../until.ts'

const GROUP = 'a group'
const ORDERS = { topic: 'orders', partition: 0 }

const OPEN_AUTHORIZER = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }

const run = (line: string) => runCommand(wordsOf(line).slice(1))

/** The arguments for each command, and what it must print. The commands run in this order. */
const USES: { [Name in keyof ClusterCommands]: [args: Parameters<ClusterCommands[Name]>, output: RegExp] } = {
  showRecord: [[ORDERS, 1], /^b\n$/],
  moveGroupToStart: [[GROUP, 'orders'], /orders +0 .* 0\n/],
  skipRecord: [[GROUP, ORDERS, 0], /orders +0 .* 1\n/],
  moveGroupToEnd: [[GROUP, ORDERS], /orders +0 .* 3\n/],
  truncate: [[ORDERS, 2], /orders.* 2\b/],
  createTopic: [['new'], /Created .*new/],
  alterTopic: [['new', 'partitions', 2], /2 partitions/],
  configureTopic: [['new', ['retention.ms=-1', 'retention.bytes=1000']], /new/],
  setFeature: [['share.version', 2], /level 2/],
  ofWords: [[['configs', 'describe', 'group', GROUP]], /for group a group/],
  listQuotas: [[], /QUOTA/],
  listTransactions: [[], /TransactionalId/],
  findHanging: [['open'], /open\s+0\s+7/],
  abortTransaction: [[{ topic: 'open', partition: 0 }, 0], /^$/],
  terminateTransaction: [['checkout'], /^$/],
  resumeCleaning: [[], /Nothing is on hold/],
  unconfigureTopic: [['orders', ['retention.ms']], /orders/],
  scrub: [[], /no damage/],
  giveUpStored: [['cold'], /No records of cold are lost/],
  takeOverStore: [[], /now owns/],
  purgeStored: [[], /has no topic that this cluster has forgotten/],
  electUnclean: [[], /leader/],
  cancelReassignment: [['orders'], /reassign/],
  allow: [['User:CN=a b', 'Read', 'GROUP', GROUP], /name=a group.*principal=User:CN=a b, host=\*, operation=READ/s],
  drainBroker: [[3], /\d partitions reassigned/],
}

async function leaveTransactionOpen(port: number): Promise<void> {
  const wire = await Wire.open(port)
  const timestamp = Date.now() - 3_600_000
  const records = batchOf(['v'], { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true, timestamp })
  const topicData = [{ name: 'open', partitionData: [{ index: 0, records }] }]
  await wire.send(API_KEY.PRODUCE, 9, { transactionalId: 'lost', acks: -1, timeoutMs: 30_000, topicData })
  await wire.close()
}

for (const profile of ['development', 'production'] as const)
  t.test(`each advised command runs as it is printed, in ${profile}`, async (t) => {
    const home = temporaryDir()
    await using cluster = await startCluster({
      profile,
      dataDir: join(home, 'my data'),
      tieredStorage: join(home, 'store'),
      config: {
        ...QUICK_TIERING,
        ...OPEN_AUTHORIZER,
        'transaction.partition.verification.enable': false,
        'default.replication.factor': 2,
        'offsets.topic.replication.factor': 2,
        'transaction.state.log.replication.factor': 2,
        'transaction.state.log.num.partitions': 1,
        'offsets.topic.num.partitions': 1,
        'rlmm.config.remote.log.metadata.topic.replication.factor': 2,
      },
      topics: {
        orders: { seed: ['a', 'b', 'c'] },
        open: {},
        checked: {},
        cold: { config: { 'remote.storage.enable': true } },
      },
    })
    const client = await connect(t, cluster.node(1).port)
    const [open] = await client.topics(['open'])
    const { leaderId } = open!.partitions[0]!
    await leaveTransactionOpen(cluster.node(leaderId).port)
    const producer = await producerOf(t, clientOf(cluster), { transactionalId: 'checkout' })
    await send(await producer.transaction(), 'checked')
    for (const [name, [args, output]] of Object.entries(USES)) {
      const line = Reflect.apply(client.commands[name as keyof ClusterCommands], null, args)
      t.match(await run(line), { code: 0, stdout: output }, line)
    }
    await cluster.stop()
    const line = dumpLogCommand(join(home, 'my data', 'node-1', 'open-0'))
    t.match(await run(line), { code: 0, stdout: /payload: v.*endTxnMarker: ABORT/s }, line)
  })

t.test('the command of a finding reaches its cluster on any port, and ends the finding', async (t) => {
  await using cluster = await startCluster({ topics: { strict: { config: { 'min.insync.replicas': '3' } } } })
  const { advice } = await findingOf(cluster, 'min-insync-replicas')
  t.match(await run(advice.slice(advice.indexOf('odradek'))), { code: 0 }, advice)
  await until(async () => (await cluster.findings()).length === 0)
})

t.test('doctor repeats its own options in its advice, as text and as JSON', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['a'] } })
  const consumer = await consume(t, kafka, 'orders', { groupId: 'odradek scrub', autoCommit: false })
  await fetched(broker)
  await consumer.commitOffsets([{ ...ORDERS, offset: '9' }])
  await broker.clock.advance('15m', KEEP_SESSIONS)
  const file = join(temporaryDir(), 'my client.properties')
  writeFileSync(file, '')
  const ask = async (...more: string[]) =>
    (await doctor(broker.bootstrapServers, '--command-config', file, ...more)).stdout
  const [{ summary, advice }] = JSON.parse(await ask('--json')).findings
  t.match(summary, /^Group odradek scrub has committed/)
  t.ok(advice.endsWith(` -b ${broker.bootstrapServers} --command-config '${file}'`), advice)
  t.match(await ask(), `${summary}\n  - orders-0 ends at 1, before offset 9.\n  ${advice}\n`)
  await consumer.disconnect()
  t.match(await run(advice.slice(advice.indexOf('odradek'))), { code: 0 })
  await until(async () => (await broker.findings()).length === 0)
})

t.test('a name that begins with a hyphen reaches its command as a name', async (t) => {
  const { broker } = await start(t, {}, { config: OPEN_AUTHORIZER })
  const commands = clusterCommands({ servers: broker.bootstrapServers })
  const at = { topic: '-orders', partition: 0 }
  t.match(await run(commands.createTopic('-orders')), { code: 0, stdout: /-orders/ })
  await broker.produce('-orders', ['a', 'b'])
  for (const [line, output] of [
    [commands.showRecord(at, 1), /^b\n$/],
    [commands.moveGroupToEnd('-billing', at), /-billing +-orders +0 .* 2\n/],
    [commands.moveGroupToStart('-2h', '-orders'), /-2h +-orders +0 .* 0\n/],
    [commands.truncate(at, 1), /-orders.* 1\b/],
    [commands.alterTopic('-orders', 'partitions', 2), /2 partitions/],
    [commands.configureTopic('-orders', ['retention.ms=-1']), /-orders/],
    [commands.unconfigureTopic('-orders', ['retention.ms']), /-orders/],
    [commands.findHanging('-orders'), /Topic/],
    [commands.cancelReassignment('-orders'), /reassign/],
    [commands.allow('User:a', 'Read', 'GROUP', '-billing'), /name=-billing,/],
  ] as const)
    t.match(await run(line), { code: 0, stdout: output }, line)
  t.match(await run(commands.terminateTransaction('-checkout')), { stderr: /-checkout/ })
  t.match(await run(commands.giveUpStored('-orders')), { stderr: /tiered/ })
})
