import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ROOT, run } from '../../node/broker-process.ts'
import { RELEASES } from '../../released/releases.ts'
import { expect } from '../content.ts'
import type { Outcome } from '../outcome.ts'
import { until } from '../waiting.ts'
import { Container } from './container.ts'
import { type SmallNode, upTo, withSmallNode } from './small-node.ts'

export const recordOf = (key: string | null, value: Buffer) => ({
  timestamp: Date.now(),
  key: key === null ? null : Buffer.from(key),
  value,
})
const SMALL = Buffer.alloc(16)

export const compaction = (keys: number): Promise<Outcome> =>
  withSmallNode(
    `${keys} keys are compacted under the limit of a parent cgroup`,
    new Container(128, true),
    async (node, checks) => {
      node.args = [...node.args, '-c', 'log.cleaner.backoff.ms=200']
      await node.start()
      await node.create('keys', 1, { 'segment.bytes': String(keys * 10), 'min.cleanable.dirty.ratio': '0' })
      for (let first = 0; first < keys; first += 20_000)
        await node.produce('keys', [0], { records: upTo(20_000).map((at) => recordOf(`key-${first + at}`, SMALL)) })
      await run([
        'configs',
        'alter',
        'topic',
        'keys',
        '--add-config',
        'cleanup.policy=compact',
        '-b',
        `localhost:${node.peer.address.port}`,
      ])
      const dir = join(node.dir, 'data')
      const active = Math.max(
        ...readdirSync(join(dir, 'keys-0')).map((name) => (name.endsWith('.log') ? Number.parseInt(name, 10) : 0)),
      )
      const checkpoint = async () => {
        expect(node.program.exit === undefined, () => 'the node has ended')
        return readFileSync(join(dir, 'cleaner-offset-checkpoint'), 'utf8')
      }
      await until(600_000, 'the log was not compacted', checkpoint, (text) => text.includes(`keys 0 ${active}`), 200)
      await node.checkReader(checks, keys)
      node.container.check(checks, `compacted up to offset ${active}`)
    },
  )

export const recovery = (quiet: number, megabytes: number): Promise<Outcome> =>
  withSmallNode(
    `kill -9 with ${megabytes} MB beside ${quiet} quiet partitions`,
    new Container(128),
    async (node, checks) => {
      await node.start()
      await node.create('quiet', quiet)
      await node.create('busy', 6)
      const records = upTo(10).map(() => recordOf(null, Buffer.alloc(99_000)))
      for (let written = 0; written < megabytes; written++) await node.produce('busy', [written % 6], { records })
      node.container.check(checks, 'at work')
      await node.killAndStart()
      node.container.check(checks, 'the recovery')
      await node.checkReader(checks, 10 * megabytes)
      node.container.check(checks, 'a consumer of all partitions')
    },
  )

/** Returns the limit that the refusal of too wide a topic names. */
async function limitOfReplicas(node: SmallNode): Promise<number> {
  const assignments = upTo(9000).map((partitionIndex) => ({ partitionIndex, brokerIds: [1] }))
  const topics = [{ name: 'too-wide', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
  const [result] = (await node.peer.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: 60_000 })).topics
  const limit = /^broker 1 has memory for (\d+) replicas/.exec(result!.errorMessage ?? '')?.[1]
  expect(limit !== undefined, () => `9,000 partitions: ${JSON.stringify(result!.errorMessage)}`)
  return Number(limit)
}

export const refusal = (): Promise<Outcome> =>
  withSmallNode('a topic that is too wide', new Container(128, true), async (node, checks) => {
    await node.start()
    const { errorCode, errorMessage } = await node.tryToCreate('wide', 5000)
    checks.check(`5,000 partitions are refused: ${errorMessage}`, errorCode === ErrorCode.POLICY_VIOLATION)
    const limit = await limitOfReplicas(node)
    checks.check(`the limit of ${limit} is above 2,300`, limit > 2300)
    node.container.check(checks, 'the refusals')
  })

/** Returns the number of partitions of each new topic. */
export async function createUntilRefused(node: SmallNode): Promise<Map<string, number>> {
  const topics = new Map<string, number>()
  for (let size = 2048; size >= 1;) {
    const name = `wide-${topics.size}`
    if ((await node.tryToCreate(name, size)).errorCode === ErrorCode.NONE) topics.set(name, size)
    else size >>= 1
  }
  return topics
}

/** Fills a node with as many partitions as it accepts, writes to each, and reads them all. */
export const full = (mib: number): Promise<Outcome> =>
  withSmallNode('as many partitions as are accepted', new Container(mib), async (node, checks) => {
    await node.start()
    node.container.check(checks, 'empty')
    const topics = await createUntilRefused(node)
    const count = [...topics.values()].reduce((sum, size) => sum + size)
    node.container.check(checks, `${count} partitions`)
    const records = [recordOf(null, Buffer.alloc(2000))]
    for (const baseSequence of upTo(3))
      for (const [name, size] of topics)
        await node.produce(name, upTo(size), { records, producerId: 1, producerEpoch: 0, baseSequence })
    node.container.check(checks, 'with records in each')
    await node.checkReader(checks, 3 * count)
    node.container.check(checks, 'a consumer of all partitions')
    await node.killAndStart()
    let stored = 0
    for (const [name, size] of topics) stored += await node.recordsIn(name, upTo(size))
    checks.check('no record is lost', stored === 3 * count, () => `${stored} of ${3 * count}`)
    const { errorCode } = await coordinatorOf(node)
    checks.check('a full broker still gets its topic for groups', errorCode === ErrorCode.NONE)
    await node.checkReader(checks, 3 * count)
    node.container.check(checks, 'a start after kill -9')
  })

/** Earlier releases accepted 3,568 replicas in this memory. */
export const overfull = (): Promise<Outcome> =>
  withSmallNode('more partitions than are accepted', new Container(128), async (node, checks) => {
    const partitions = upTo(3568)
    await node.start([])
    await node.create('wide', partitions.length)
    await node.produce('wide', partitions, { records: [recordOf(null, Buffer.alloc(400))] })
    await node.killAndStart()
    checks.check('no record is lost', (await node.recordsIn('wide', partitions)) === partitions.length)
    checks.check('the node names the memory that it needs', /need at least \d+ MiB/.test(node.program.stderr))
    node.container.check(checks, 'the start')
  })

export const coordinatorOf = (node: SmallNode) =>
  until(
    60_000,
    'no coordinator loaded',
    () =>
      node.peer.send(API_KEY.OFFSET_FETCH, { groupId: 'any', topics: null }, { version: 7 }).then(async (answer) => {
        await node.peer.send(API_KEY.FIND_COORDINATOR, { key: 'any', keyType: 0 }, { version: 3 })
        return answer
      }),
    ({ errorCode }) => errorCode === ErrorCode.NONE,
  )

export const health = (): Promise<Outcome> =>
  withSmallNode("the image's health check beside registry and console", new Container(128), async (node, checks) => {
    node.env = { ODRADEK_CONTAINER_DATA: node.dir, ODRADEK_HEALTH_FILE: join(node.dir, 'health.json') }
    node.args = ['--host', '127.0.0.1', '--schema-registry', '127.0.0.1:0', '--console', '127.0.0.1:0']
    await node.start()
    await node.create('orders', 100)
    const urlOf = (name: string) => new RegExp(`^${name}: (http\\S+?)/?\\s`, 'm').exec(node.program.stdout)![1]
    const answers = [
      await fetch(`${urlOf('schema registry')}/subjects/orders-value/versions`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ schema: '"string"' }),
      }),
      await fetch(`${urlOf('console')}/api/topics`),
    ]
    checks.check(
      'registry and console answer',
      answers.every(({ ok }) => ok),
      () => answers.map(({ status }) => status).join(),
    )
    const options = { command: [join(ROOT, 'docker/healthcheck')], env: node.env, prefix: node.container.prefix }
    const records = upTo(10).map(() => recordOf(null, Buffer.alloc(1000)))
    let healthy = 0
    for (const _ of upTo(10)) {
      const [{ stdout }] = await Promise.all([run([], options), node.produce('orders', upTo(100), { records })])
      if (stdout === 'healthy\n') healthy++
    }
    checks.check(`${healthy} of 10 checks pass`, healthy === 10)
    await node.checkReader(checks, 10_000)
    node.container.check(checks, 'with the checks')
  })

/** The values are just below the limit of the command. */
export const latest = (): Promise<Outcome> =>
  withSmallNode('consume --latest of 250 MB', new Container(512), async (node, checks) => {
    await node.start([])
    await node.create('state', 1)
    for (const thousand of upTo(250)) {
      const records = upTo(1000).map((at) => recordOf(`key-${thousand}-${at}`, Buffer.alloc(1000)))
      await node.produce('state', [0], { records })
    }
    const consume = ({ prefix }: Container, flag: string) =>
      run(['consume', 'state', flag, '-f', '.', '-b', node.bootstrap], { prefix })
    await consume(node.container, '--exit')
    const ownMib = node.container.check(checks, 'all records')
    const { stdout } = await consume(node.container, '--latest')
    checks.check('each key is printed', stdout.length === 250_000)
    const part = ((node.container.check(checks, 'the latest records') - ownMib) * 2 ** 20) / 253_000_000
    checks.check(`they take ${part.toFixed(2)} times their size, at most 1.3`, part <= 1.3)
    const small = new Container(256)
    const { stderr } = await consume(small, '--latest')
    checks.check(`less memory gets a refusal: ${stderr.trim()}`, stderr.includes('do not fit into'))
    small.check(checks, 'the refusal')
    await small.remove()
  })

export const released = (): Promise<Outcome> =>
  withSmallNode('the data of earlier releases', new Container(128), async (node, checks) => {
    const data = join(node.dir, 'data')
    const archives = [...RELEASES.values()].flatMap((folder) =>
      ['clean', 'unclean', 'three', 'tiered'].map((name) => join(folder, `${name}.tar.gz`)),
    )
    for (const archive of archives.filter((file) => existsSync(file))) {
      rmSync(data, { recursive: true, force: true })
      rmSync(join(node.dir, 'store'), { recursive: true, force: true })
      mkdirSync(data)
      execFileSync('tar', [
        '-xzf',
        archive,
        '-C',
        archive.endsWith('tiered.tar.gz') ? node.dir : data,
        '--strip-components=1',
      ])
      node.args = archive.endsWith('three.tar.gz') ? ['--brokers', '3'] : []
      if (archive.endsWith('tiered.tar.gz')) node.args = ['--tiered-storage', join(node.dir, 'store')]
      await node.start()
      const { topics } = await node.peer.send(API_KEY.METADATA, { topics: null })
      expect(topics.length > 0, () => `${archive} has no topics`)
      await node.program.kill()
      node.container.check(checks, `${archive.split('/').slice(-2).join('/')}, ${topics.length} topics`)
    }
  })
