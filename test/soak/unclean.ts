import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { checkRecords } from './check-records.ts'
import { ClusterClient } from './cluster-client.ts'
import { Nodes, SOAK_TIMES, separate } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from './outcome.ts'
import { sleep, until } from './waiting.ts'

/** How long the test waits to confirm that the controller elects no leader. */
const WAIT_MS = 8000

/**
 * Tests leader elections when no in-sync replica is alive: with and without unclean.leader.election.enable, and with
 * eligible leader replicas.
 */
export function uncleanSoak(run: SoakRun): Promise<Outcome> {
  const start = () => Nodes.start({ random: run.random, roles: separate(1), config: SOAK_TIMES })
  return withNodes(run, 'no in-sync replica is left', start, async (nodes, checks) => {
    const client = new ClusterClient(nodes)
    await testElection(nodes, client, checks, true)
    await testElection(nodes, client, checks, false)
    await testEligibleReplicas(nodes, client, checks)
    await client.close()
  })
}

/** Kills the follower, writes a record that only the leader has, kills the leader, and restarts the follower. */
async function testElection(nodes: Nodes, client: ClusterClient, checks: Checks, unclean: boolean): Promise<void> {
  const topic = unclean ? 'unclean' : 'clean'
  say(`# unclean.leader.election.enable=${unclean}`)
  await client.createTopic(topic, 1, 2, { 'unclean.leader.election.enable': String(unclean) })
  const { leader, replicas } = await client.partition(topic)
  const first = nodes.node(leader)
  const other = nodes.node(replicas.find((id) => id !== leader)!)
  await produce(client, leader, topic, 'both have it', -1)
  await other.kill()
  await until(
    30_000,
    'the ISR did not shrink',
    () => client.partition(topic),
    ({ isr }) => isr.length === 1,
  )
  await produce(client, leader, topic, 'one has it', 1)
  await first.kill()
  await until(
    30_000,
    'the partition did not lose its leader',
    () => client.partition(topic),
    (now) => now.leader < 0,
  )
  const startedMs = performance.now()
  await other.start()
  if (unclean) {
    const limit = 'the follower did not become leader'
    await until(
      30_000,
      limit,
      () => client.partition(topic),
      (now) => now.leader === other.id,
    )
    say(`available ${Math.round(performance.now() - startedMs)} ms after the out-of-sync replica was started`)
    await checkRecords(client, checks, topic, 'the record that only the killed leader had is lost', ['both have it'])
    await produce(client, other.id, topic, 'later', -1)
  } else {
    await sleep(WAIT_MS)
    const { leader: now } = await client.partition(topic)
    checks.check('an out-of-sync replica does not become leader', now < 0, () => `the leader is ${now}`)
  }
  await first.start()
  await client.waitForIsr([topic])
  const wanted = ['both have it', unclean ? 'later' : 'one has it']
  await checkRecords(client, checks, topic, unclean ? 'the old leader truncates its log' : 'no record is lost', wanted)
  await checkNextLeader(nodes, client, checks, topic, wanted)
}

/**
 * Tests eligible leader replicas (KIP-966). The two followers leave the ISR one after the other, and then the leader is
 * killed. Of the two followers, only the one that left last is sure to have all committed records, so only that
 * follower may become leader.
 */
async function testEligibleReplicas(nodes: Nodes, client: ClusterClient, checks: Checks): Promise<void> {
  const topic = 'eligible'
  say('# eligible leader replicas')
  await client.createTopic(topic, 1, 3, { 'min.insync.replicas': '2' })
  const { leader, replicas } = await client.partition(topic)
  const [one, two] = replicas.filter((id) => id !== leader).map((id) => nodes.node(id))
  await produce(client, leader, topic, 'committed', -1)
  await one!.stop()
  await until(
    30_000,
    'the ISR did not shrink',
    () => client.partition(topic),
    ({ isr }) => isr.length === 2,
  )
  await two!.stop()
  await until(
    30_000,
    'the ISR did not shrink',
    () => client.partition(topic),
    ({ isr }) => isr.length === 1,
  )
  const { elr } = await client.eligible(topic)
  checks.check(
    'a replica that left an ISR of the minimum size is eligible',
    elr.join() === String(two!.id),
    () => `ELR: ${elr}`,
  )
  await produce(client, leader, topic, 'above the high watermark', 1)
  await nodes.node(leader).kill()
  await one!.start()
  await until(
    30_000,
    'the partition did not lose its leader',
    () => client.partition(topic),
    (now) => now.leader < 0,
  )
  await sleep(WAIT_MS)
  const { leader: none } = await client.partition(topic)
  checks.check('the replica that left earlier does not become leader', none < 0, () => `the leader is ${none}`)
  await two!.start()
  await until(
    30_000,
    'the eligible replica did not become leader',
    () => client.partition(topic),
    (now) => now.leader === two!.id,
  )
  await checkRecords(client, checks, topic, 'the eligible replica leads and has all committed records', ['committed'])
  await nodes.node(leader).start()
  await client.waitForIsr([topic])
  await checkNextLeader(nodes, client, checks, topic, ['committed'])
}

/** Stops the leader, and checks that the next leader has the same records. */
async function checkNextLeader(
  nodes: Nodes,
  client: ClusterClient,
  checks: Checks,
  topic: string,
  wanted: readonly string[],
): Promise<void> {
  const { leader } = await client.partition(topic)
  await nodes.node(leader).stop()
  const ask = () => client.partition(topic)
  await until(30_000, 'no other broker became leader', ask, (now) => now.leader >= 0 && now.leader !== leader)
  await checkRecords(client, checks, topic, 'the next leader has the same records', wanted)
  await nodes.node(leader).start()
  await client.waitForIsr([topic])
}

async function produce(client: ClusterClient, to: number, topic: string, value: string, acks: number): Promise<void> {
  const ask = () => client.produce(to, topic, 0, [value], { acks, timeoutMs: 2500 })
  const { errorCode } = await ask()
  if (errorCode !== ErrorCode.NONE) throw new Error(`${topic}: "${value}" with acks=${acks}: ${errorName(errorCode)}`)
}
