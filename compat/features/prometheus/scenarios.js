// Each failure must fire its alerts and no others, and all alerts must end with it. The scenarios share one cluster.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually, run, Skip, scenario } from '../../lib/runner.js'
import {
  admin,
  commit,
  consume,
  createTopic,
  deleteTopics,
  logInAsStranger,
  repeat,
  write,
  writeOnce,
} from './clients.js'
import {
  IDS,
  launch,
  logDirOf,
  metricsAddress,
  mountVolumes,
  odradek,
  PATIENCE_MS,
  probe,
  STORE,
  start,
  stop,
  volumeOf,
} from './cluster.js'
import { DASHBOARDS, queriesOf, withoutData } from './dashboards.js'
import {
  ALERTS,
  firedSince,
  MINUTE_MS,
  pendingOrFiring,
  query,
  ruleProblems,
  setTargets,
  startPrometheus,
} from './prometheus.js'

const { THOROUGH } = process.env
const EVERYWHERE = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
]
/** A restart takes a few seconds, which are minutes for the shortened rules. */
const OF_RESTARTS = [
  'NodeDown',
  'NotReady',
  'LagUnknown',
  'NoQuorum',
  'BrokerFenced',
  'UnderReplicated',
  'Overloaded',
  'GroupStuck',
  'Restarting',
]
/** The alerts that a busy machine can cause by stalling a process. */
const tolerated = THOROUGH ? [] : [...OF_RESTARTS, 'PartitionsOffline', 'UnderMinIsr', 'SteppedBack']
const FIRST_SEGMENT = '00000000000000000000.log'
const tested = new Set()

const without = (names, others) => names.filter((name) => !others.includes(name))

async function untilEmpty(what, list) {
  let left
  const isEmpty = async () => {
    await sleep(MINUTE_MS / 2)
    left = await list()
    return left.length === 0
  }
  await eventually(() => `${what}: ${left}`, isEmpty, PATIENCE_MS)
}

/** The idle share covers a real minute, which is too long to wait for in a quick run. */
const silence = () =>
  untilEmpty('alerts end', async () => without(await pendingOrFiring(), THOROUGH ? [] : ['Overloaded']))

/** Declares a scenario. `body` causes the failure, awaits its argument, and ends the failure. */
function failure(name, { fires, mayFire = [], isSlow = false }, body) {
  for (const alert of fires) tested.add(alert)
  const check = async ({ note }) => {
    const sinceMs = Date.now()
    await body(async () => {
      await untilEmpty('alerts fire', async () => without(fires, await firedSince(sinceMs)))
      assert.deepEqual(await ruleProblems(), [])
    })
    await silence()
    const fired = await firedSince(sinceMs)
    note(`fired: ${fired.sort().join(', ') || 'nothing'}`)
    assert.deepEqual(without(fired, [...fires, ...mayFire, ...tolerated]), [])
    // A scrape that times out hides an alert for a moment, and it may then return during the next scenario.
    if (!THOROUGH) tolerated.push(...fires, ...mayFire)
  }
  if (THOROUGH || !isSlow) scenario(name, check, { deadlineMs: 3 * PATIENCE_MS })
}

function flipByte(id, folder) {
  const file = join(logDirOf(id), folder, FIRST_SEGMENT)
  const bytes = readFileSync(file)
  bytes[bytes.length >> 1] ^= 0xff
  writeFileSync(file, bytes, { flag: 'r+' })
}

/** Fills a volume as another program would, and returns the function that frees the space. */
function fill(id, freeShare) {
  const { bavail, blocks, bsize } = statfsSync(volumeOf(id))
  const file = join(volumeOf(id), 'filler')
  writeFileSync(file, Buffer.alloc(Math.floor(bavail - freeShare * blocks) * bsize))
  return () => rmSync(file)
}

scenario('every alert has a failure in this suite', async () => assert.deepEqual(without(ALERTS, [...tested]), []))

scenario('the lag is right for partitions on all three nodes', async () => {
  await createTopic('invoices', EVERYWHERE)
  await write('invoices', 60)
  await commit('billing', 'invoices', [1, 2, 3])
  const ends = await admin.fetchTopicOffsets('invoices')
  const expected = ends.map(({ partition, high }) => `${partition}: ${high - partition - 1}`).sort()
  await eventually('Prometheus has the lags', async () => {
    const lags = await query('kafka_consumergroup_lag{consumergroup="billing"}')
    assert.deepEqual(lags.map(({ partition, value }) => `${partition}: ${value}`).sort(), expected)
    return true
  })
})

failure('healthy clients fire nothing, nor does a single failed login', { fires: [] }, async (fired) => {
  await assert.rejects(logInAsStranger())
  await sleep((THOROUGH ? 40 : 12) * MINUTE_MS)
  await fired()
})

scenario(
  "the queries of Strimzi's dashboards return data",
  async ({ note }) => {
    if (!process.env.DASHBOARDS) throw new Skip('DASHBOARDS is not set')
    for (const name of DASHBOARDS) {
      const { panels, choosers } = queriesOf(process.env.DASHBOARDS, name)
      await untilEmpty('queries return data', () => withoutData([...panels, ...choosers]))
      note(`${name}: all ${panels.length} queries of panels, and all ${choosers.length} of choosers`)
    }
  },
  { deadlineMs: 3 * PATIENCE_MS },
)

failure('service discovery finds no node', { fires: ['NoTargets', 'JobGone'], isSlow: true }, async (fired) => {
  setTargets([])
  await fired().finally(() => setTargets(IDS))
})

failure('a client has a wrong password', { fires: ['LoginsFail'], isSlow: true }, async (fired) => {
  await fired().finally(repeat(logInAsStranger))
})

failure('a producer sends records that are too large', { fires: ['RequestsRefused'], isSlow: true }, async (fired) => {
  await createTopic('small', [IDS], { 'max.message.bytes': '100' })
  await fired().finally(repeat(() => writeOnce('small', 1, 'large'.repeat(100))))
})

failure('a member stops committing', { fires: ['GroupStuck'], isSlow: true }, async (fired) => {
  await createTopic('jobs', [IDS])
  await write('jobs', 50)
  await commit('workers', 'jobs', [5])
  const member = await consume('workers', 'jobs', { commits: false })
  await fired().finally(() => member.disconnect())
})

failure(
  'a member never commits in one of its partitions',
  { fires: ['FirstCommitMissing'], isSlow: true },
  async (fired) => {
    await createTopic('tasks', [IDS, IDS])
    const member = await consume('runners', 'tasks', { commits: false })
    const commitFirst = (offset) => member.commitOffsets([{ topic: 'tasks', partition: 0, offset }])
    await commitFirst('0')
    await eventually(
      'partition 1 has no commit',
      async () => (await query('odradek:uncommitted_partition_end{topic="tasks"}')).length,
    )
    await write('tasks', 100)
    await commitFirst('50')
    await fired().finally(() => member.disconnect())
    await deleteTopics('tasks')
  },
)

failure(
  'a group has moved to another topic, and owes no commit for old records',
  { fires: [], isSlow: true },
  async (fired) => {
    await createTopic('before', [IDS])
    await createTopic('after', [IDS, IDS])
    await write('after', 100)
    await commit('movers', 'before', [0])
    await commit('movers', 'after', [50])
    const member = await consume('movers', 'after', { commits: false })
    await sleep(35 * MINUTE_MS).finally(repeat(() => write('before', 200)))
    const lags = await query('kafka_consumergroup_lag{topic="after"}')
    assert.deepEqual(lags.map(({ partition, value }) => `${partition}: ${value}`).sort(), ['0: 0', '1: -1'])
    await fired()
    await deleteTopics('before', 'after')
    await member.disconnect()
  },
)

failure('the store of a tiered topic is gone', { fires: ['UploadsFail'], isSlow: true }, async (fired) => {
  await createTopic('archive', [IDS], { 'remote.storage.enable': 'true', 'segment.bytes': '1048576' })
  await write('archive', 1)
  renameSync(STORE, `${STORE}.away`)
  for (let batch = 0; batch < 2; batch++) await writeOnce('archive', 1, 'x'.repeat(700_000))
  await fired().finally(() => renameSync(`${STORE}.away`, STORE))
  await silence()
  await deleteTopics('archive')
})

failure('records arrive for a group whose consumers are gone', { fires: ['LagGrows'], isSlow: true }, async (fired) => {
  await createTopic('clicks', EVERYWHERE)
  await commit('reports', 'clicks', [0, 0, 0])
  await fired().finally(repeat(() => write('clicks', 100)))
  await admin.deleteGroups(['reports'])
})

failure('a topic has more series than the limit', { fires: ['SeriesOmitted'], isSlow: true }, async (fired) => {
  await createTopic('wide', Array(30).fill([1]))
  await fired()
  await deleteTopics('wide')
})

failure('a disk is nearly full', { fires: ['DiskLow'] }, (fired) => fired().finally(fill(2, 0.12)))

failure(
  'a disk is full',
  { fires: ['DiskLow', 'DiskFull', 'SteppedBack'], mayFire: ['UnderReplicated', 'NotReady'], isSlow: true },
  (fired) => fired().finally(fill(2, 0.02)),
)

failure('one of three copies is damaged', { fires: ['DamageFound'], isSlow: true }, async (fired) => {
  await createTopic('copied', [IDS])
  await write('copied', 100)
  flipByte(2, 'copied-0')
  await odradek('scrub')
  await fired()
})

failure('the only copy is damaged', { fires: ['DamageFound', 'DamageRemains'] }, async (fired) => {
  await createTopic('single', [[1]])
  await write('single', 100)
  flipByte(1, 'single-0')
  await assert.rejects(odradek('scrub'), { code: 2 })
  await fired()
  await deleteTopics('single')
})

failure(
  'a node keeps dying',
  {
    fires: ['Restarting'],
    mayFire: [...OF_RESTARTS, 'PartitionsOffline', 'UnderMinIsr', 'UncleanElection'],
    isSlow: true,
  },
  async (fired) => {
    const startOf = async () => (await query('odradek:node_start_time_seconds{node_id="3"}'))[0]?.value
    for (let restarts = 0; restarts < 4; restarts++) {
      const before = await startOf()
      await stop(3, 'SIGKILL')
      launch(3)
      await eventually('the new process is scraped', async () => ![undefined, before].includes(await startOf()))
    }
    await fired()
    await start()
  },
)

failure(
  'a node is killed',
  {
    fires: ['NodeDown', 'BrokerFenced', 'UnderReplicated', 'UnderMinIsr', 'PartitionsOffline', 'LagUnknown'],
    // The only replica of a partition cannot prove that it is complete after a kill.
    mayFire: [...OF_RESTARTS, 'UncleanElection'],
  },
  async (fired) => {
    await createTopic('lone', [[3]])
    await commit('loners', 'lone', [0])
    await createTopic('thin', [[1, 3]], { 'min.insync.replicas': '2' })
    await stop(3, 'SIGKILL')
    await fired()
    await start()
    await deleteTopics('lone', 'thin')
  },
)

failure(
  'the active controller and another node are killed',
  { fires: ['NodeDown', 'NoQuorum'], mayFire: OF_RESTARTS },
  async (fired) => {
    const { controllerId } = await probe(1, '/health')
    const survivor = IDS.find((id) => id !== controllerId)
    await Promise.all(without(IDS, [survivor]).map((id) => stop(id, 'SIGKILL')))
    await fired()
    await eventually('the survivor is not ready', async () => (await probe(survivor, '/ready')).status === 'no-quorum')
    const [live, health] = [await probe(survivor, '/live'), await probe(survivor, '/health')]
    assert.deepEqual([live.code, health.code, health.controllerId], [200, 200, -1])
    await start()
  },
)

failure(
  'a replica that lacks records is elected',
  {
    fires: ['UncleanElection', 'RecordsSetAside'],
    mayFire: [...OF_RESTARTS, 'PartitionsOffline'],
    isSlow: true,
  },
  async (fired) => {
    await createTopic('risky', [[2, 3]], { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' })
    await write('risky', 10)
    await stop(3)
    await write('risky', 10)
    await stop(2, 'SIGKILL')
    await start([3])
    await start()
    await fired()
    await stop(2)
    for (const name of readdirSync(logDirOf(2)))
      if (name.startsWith('set-aside')) rmSync(join(logDirOf(2), name), { recursive: true })
    await start()
    await deleteTopics('risky')
  },
)

failure(
  'a log directory cannot be used',
  { fires: ['LogDirOffline'], mayFire: OF_RESTARTS, isSlow: true },
  async (fired) => {
    const file = join(volumeOf(3), 'no-directory')
    writeFileSync(file, '')
    await stop(3)
    launch(3, { 'log.dirs': `${logDirOf(3)},${file}` })
    await fired()
    await stop(3)
    await start()
  },
)

failure(
  'a voter loses its metadata while another is down',
  {
    fires: ['VoterAbstains', 'NotReady', 'DamageFound', 'NoQuorum'],
    mayFire: [...OF_RESTARTS, 'PartitionsOffline'],
    isSlow: true,
  },
  async (fired) => {
    await stop(3)
    await stop(2, 'SIGKILL')
    rmSync(join(logDirOf(3), '__cluster_metadata-0'), { recursive: true })
    await eventually('node 1 has no quorum', async () => (await probe(1, '/ready')).status === 'no-quorum')
    launch(3)
    await fired()
    await assert.rejects(odradek('healthcheck', '--container'), /No controller answers/)
    await start()
    await odradek('healthcheck', '--container')
  },
)

failure('a node gets more requests than it can answer', { fires: ['Overloaded'], isSlow: true }, async (fired) => {
  const ask = async () => (await fetch(`http://${metricsAddress(1)}/metrics`)).arrayBuffer()
  const clients = Array.from({ length: 3 }, () => repeat(ask, 0))
  await fired().finally(() => Promise.all(clients.map((end) => end())))
})

mountVolumes()
await start()
await admin.connect()
await createTopic('orders', EVERYWHERE)
await consume('shipping', 'orders')
repeat(() => write('orders', 6))
await startPrometheus()
await silence()
await run('prometheus', { ownNodes: true })
