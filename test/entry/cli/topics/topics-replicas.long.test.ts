import t from 'tap'
import { startCluster } from '../../../../src/entry/library/start-cluster.ts'
import type { ReplicationState } from '../../../../src/tools/client/replication-state.ts'
import { Program } from '../../../node/broker-process.ts'
import { eventually } from '../../../until.ts'
import { runCommand } from '../command.ts'

const squeezed = (text: string) => text.replace(/ +/g, ' ')

t.test('topics replicas shows log ends, lag and high watermark, and watches them through dead brokers', async (t) => {
  await using cluster = await startCluster({ config: { 'min.insync.replicas': 2 } })
  const odradek = (args: string, input?: string) =>
    runCommand([...args.split(' '), '--bootstrap-server', cluster.bootstrapServers], input)
  const shows = (line: string) =>
    eventually(
      () => odradek('topics replicas ledger:0'),
      ({ stdout }) => squeezed(stdout).endsWith(`\n${line}\n`),
    )
  await odradek('kafka-topics --create --topic ledger --replica-assignment 1:2:3,2:3:1')
  await odradek('produce ledger --partition 0', 'a\nb\n')
  t.equal(
    (await shows('ledger-0 1 0 1,2,3 2 2 1:2 2:2 3:2')).stdout,
    'PARTITION  LEADER  EPOCH  ISR    MIN-ISR  HIGH-WATERMARK  LOG-ENDS\n' +
      'ledger-0   1       0      1,2,3  2        2               1:2  2:2  3:2\n',
  )
  t.match(await odradek('topics replicas ledger:2'), { code: 1, stderr: /has no partition 2/ })
  t.match(await odradek('topics replicas ledgr'), { code: 1, stderr: /no topic ledgr.*ledger/s })

  const watch = new Program({
    args: ['topics', 'replicas', 'ledger:0', '-w', '-b', `127.0.0.1:${cluster.node(1).port}`],
  })
  t.teardown(() => watch.kill())
  const watched = (line: RegExp) => watch.waitFor(String(line), ({ stdout }) => line.test(squeezed(stdout)))
  await watched(/^TIME PARTITION .*\n\d\d:\d\d:\d\d ledger-0 1 0 1,2,3 2 2 1:2 2:2 3:2\n$/)
  await cluster.node(1).kill()
  await watched(/ledger-0 2 1 2,3 2 2 1:\? 2:2 3:2\n$/)

  await cluster.node(3).kill()
  await odradek('produce ledger --partition 0 --acks 1', 'c\n')
  await watched(/ledger-0 2 1 2,3 2 2 1:\? 2:3 3:\?\n$/)
  const lines = watch.stdout.split('\n').map((line) => line.slice('hh:mm:ss'.length))
  t.notOk(
    lines.some((line, at) => line === lines[at - 1]),
    'only changes are printed',
  )
  const { stdout } = await odradek('topics replicas --json')
  const states = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as ReplicationState)
  t.match(states, { length: 2, 1: { partition: 1 } })
  t.strictSame(states[0], {
    topic: 'ledger',
    partition: 0,
    leader: 2,
    leaderEpoch: 1,
    isr: [2, 3],
    minInsyncReplicas: 2,
    highWatermark: 2,
    replicas: [
      { nodeId: 1, logEnd: null, lag: null },
      { nodeId: 2, logEnd: 3, lag: 0 },
      { nodeId: 3, logEnd: null, lag: null },
    ],
  })
})
