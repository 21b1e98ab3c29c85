import { Kafka, logLevel } from 'kafkajs'
import { API_KEY } from '../../protocol/api/index.ts'
import type { Finding } from '../../src/tools/findings/finding.ts'
import { run as odradek } from '../node/broker-process.ts'
import { ClusterClient, type Stored } from './cluster-client.ts'
import { batchesIn, filesOf } from './damage/files.ts'
import { COMBINED, Nodes, ODRADEK, type SoakNode } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, total, withNodes } from './outcome.ts'
import { earlierProgram } from './upgrade.ts'
import { until } from './waiting.ts'

const WITHIN_MS = 120_000
const RECORDS = 500
const CONFIG = {
  'log.segment.bytes': String(1 << 20),
  'log.cleaner.backoff.ms': '500',
  'log.retention.check.interval.ms': '500',
  'log.initial.task.delay.ms': '0',
}
const COMPACTED = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' }
/** Each topic has one partition. `moved` is compacted, then switched to `delete`, and reassigned to other brokers. */
const TOPICS = {
  moved: { replicas: 1, configs: COMPACTED },
  compacted: { replicas: 3, configs: COMPACTED },
  expiring: { replicas: 3, configs: { 'retention.bytes': String(2 << 20) } },
}
const NAMES = Object.keys(TOPICS)
const OF_DISKS = /damaged|lost|set-aside|stuck|abstains|waiting/

/**
 * Lets the program of a commit, or `apache-kafka`, compact, expire and reassign logs. Then all nodes are stopped or
 * killed, and this program starts on their directories. It must serve the same records, and report nothing.
 */
export async function takeoverSoak(run: SoakRun, other: string | undefined): Promise<Outcome> {
  if (other === undefined) {
    say('Name the program that writes the directories: npm run soak -- takeover COMMIT|apache-kafka')
    return { passed: 0, failed: 1 }
  }
  const { program, remove } = earlierProgram(other)
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config: CONFIG, program: () => program })
  try {
    const outcomes: Outcome[] = []
    for (const ending of ['stop', 'kill'] as const)
      outcomes.push(
        await withNodes(run, `after a ${ending} of ${other}`, start, (nodes, checks) =>
          takeOver(nodes, checks, ending),
        ),
      )
    return total(outcomes)
  } finally {
    remove()
  }
}

async function takeOver(nodes: Nodes, checks: Checks, ending: 'stop' | 'kill'): Promise<void> {
  const client = new ClusterClient(nodes)
  for (const [name, { replicas, configs }] of Object.entries(TOPICS))
    await client.createTopic(name, 1, replicas, configs)
  await fill(nodes)
  const isCompacted = (records: Stored[]) => records.length < 0.6 * RECORDS
  for (const name of ['moved', 'compacted'])
    await until(WITHIN_MS, `${name} was not compacted`, () => client.readAll(name, 0), isCompacted, 1000)
  const hasExpired = async () => nodes.all.every((node) => filesOf(node, 'expiring').length < 5)
  await until(WITHIN_MS, 'retention removed nothing', hasExpired, Boolean)
  const targets = await move(nodes, client)
  checks.check('the new replicas have gaps between segments', targets.every(hasGap))
  const read = async () => {
    const [moved, compacted] = [await client.readAll('moved', 0), await client.readAll('compacted', 0)]
    return JSON.stringify([moved, compacted.filter(({ offset }) => offset % 2 === 0)])
  }
  const before = await read()
  await Promise.all(nodes.all.map((node) => node[ending]()))
  const logged = nodes.all.map(({ log }) => log.length)
  await Promise.all(nodes.all.map((node) => node.start(ODRADEK)))
  await client.waitForIsr(NAMES)
  checks.check('readers get the same records', (await read()) === before)
  const scrub = await odradek(['scrub', '-b', nodes.bootstrap.join(',')])
  checks.check('scrub finds no damage', scrub.code === 0 && /: no damage\.$/m.test(scrub.stdout), () => scrub.stdout)
  const doctor = await odradek(['doctor', '--json', '-b', nodes.bootstrap.join(',')])
  const found = (JSON.parse(doctor.stdout).findings as Finding[]).filter(({ kind }) => OF_DISKS.test(kind))
  checks.check('doctor has no finding about disks', found.length === 0, () => JSON.stringify(found))
  const alarms = nodes.all.flatMap(({ log }, at) => log.slice(logged[at]).match(/^.*(damaged|are lost).*$/gm) ?? [])
  checks.check('no node has logged damage or a loss', alarms.length === 0, () => alarms.join('\n'))
  await client.close()
}

/** The records at odd offsets share a key, so compaction leaves a gap behind each of the others. */
async function fill({ bootstrap }: Nodes): Promise<void> {
  const kafka = new Kafka({ brokers: bootstrap, logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  for (let offset = 0; offset < RECORDS; offset++) {
    const messages = [{ key: offset % 2 === 0 ? `${offset}` : 'odd', value: ''.padEnd(20_000, `${offset},`) }]
    await producer.sendBatch({ topicMessages: NAMES.map((topic) => ({ topic, messages })) })
  }
  await producer.disconnect()
}

/** Returns the new replicas of `moved`. They have never compacted it, so none of their files explains its gaps. */
async function move(nodes: Nodes, client: ClusterClient): Promise<SoakNode[]> {
  const { leader } = await client.partition('moved')
  const targets = nodes.all.filter(({ id }) => id !== leader)
  const configs = [{ name: 'cleanup.policy', configOperation: 0, value: 'delete' }]
  const resources = [{ resourceType: 2, resourceName: 'moved', configs }]
  await client.any((peer) => peer.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false }))
  const topics = [{ name: 'moved', partitions: [{ partitionIndex: 0, replicas: targets.map(({ id }) => id) }] }]
  await client.any((peer) => peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, { timeoutMs: 3000, topics }))
  const look = () => client.partition('moved')
  await until(WITHIN_MS, 'the topic did not move', look, ({ replicas }) => !replicas.includes(leader))
  await client.waitForIsr(NAMES)
  return targets
}

function hasGap(node: SoakNode): boolean {
  const segments = filesOf(node, 'moved').map(batchesIn)
  return segments.slice(1).some(([first], at) => first && first.baseOffset > segments[at]!.at(-1)!.nextOffset)
}
