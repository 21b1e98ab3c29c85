import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { makeCertificate } from '../../../src/security/tls/local-ca.ts'
import { FakeS3 } from '../../base/system/object-stores/fake-s3.ts'
import { Program, run } from '../../node/broker-process.ts'
import { jarsOf, SHORT_LIVED_JVM } from '../apache-kafka.ts'
import { expect } from '../content.ts'
import { COMBINED, Nodes } from '../nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from '../outcome.ts'
import { QUICK_TIERING } from '../tiering.ts'
import { sleep } from '../waiting.ts'
import { Container } from './container.ts'
import { upTo } from './small-node.ts'

const ROUND_RECORDS = 10_000
const PADDING = 'x'.repeat(1000)
const TOPICS = { bulk: 280, java: 16, latest: 4 }

/** Three nodes with TLS under the limits of parent cgroups, which are killed in turn under writers and readers. */
export async function threeNodes(soak: SoakRun, mib: number, isTiered: boolean): Promise<Outcome> {
  const jars = jarsOf('bench/compare/tools')
  const dir = mkdtempSync(join(tmpdir(), 'odradek-soak-'))
  const file = (name: string, text: string) => {
    writeFileSync(join(dir, name), text)
    return join(dir, name)
  }
  const ca = makeCertificate({ name: 'soak CA', isCa: true })
  const { key, cert } = makeCertificate({ name: 'node', hosts: ['127.0.0.1'] }, ca)
  const caFile = file('ca.pem', ca.cert)
  const properties = file(
    'client.properties',
    `security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=${caFile}\n`,
  )
  const s3 = isTiered ? await FakeS3.start() : undefined
  const containers = COMBINED.map(() => new Container(mib, true))
  const config = {
    'listener.security.protocol.map': 'PLAINTEXT:SSL,CONTROLLER:SSL',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': file('node.pem', key + cert),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': caFile,
    'min.insync.replicas': '2',
    'log.cleaner.backoff.ms': '1000',
    ...(s3 && { ...QUICK_TIERING, ...s3.config }),
  }
  const start = () =>
    Nodes.start({ random: soak.random, roles: COMBINED, config, prefix: (id) => containers[id - 1]!.prefix })
  const title = `three nodes of ${mib} MiB with TLS and 300 partitions${isTiered ? ', and tiered storage' : ''}`
  const outcome = await withNodes(soak, title, start, async (nodes, checks) => {
    const clients = new Clients(nodes, { caFile, properties, jars })
    try {
      await clients.createTopics(isTiered)
      await work(soak, nodes, clients)
      await clients.verify(checks)
      if (s3) checks.check(`the store has ${s3.objects.size} objects`, s3.objects.size > TOPICS.java)
    } finally {
      await clients.end()
      for (const [at, container] of containers.entries()) container.check(checks, `node ${at + 1}`)
    }
  })
  for (const container of containers) await container.remove()
  s3?.stop()
  rmSync(dir, { recursive: true })
  return outcome
}

async function work({ minutes }: SoakRun, nodes: Nodes, clients: Clients): Promise<void> {
  const killInTurn = async () => {
    for (const node of nodes.all) {
      await sleep((minutes * 60_000) / 4)
      await node.kill()
      await node.start()
    }
    await sleep((minutes * 60_000) / 4)
  }
  await clients.during(killInTurn())
}

interface Files {
  readonly caFile: string
  readonly properties: string
  readonly jars: string
}

class Clients {
  readonly #bootstrap: string
  readonly #files: Files
  readonly #programs: Program[] = []
  /** kcat has confirmed every record of the rounds below this one. */
  #rounds = 0
  #ofJava: string[] = []

  constructor(nodes: Nodes, files: Files) {
    this.#bootstrap = nodes.bootstrap.join()
    this.#files = files
  }

  async createTopics(isTiered: boolean): Promise<void> {
    const tiered = isTiered ? ['remote.storage.enable=true', 'segment.ms=15000', 'local.retention.ms=1000'] : []
    const configs = {
      bulk: tiered,
      java: tiered,
      latest: ['cleanup.policy=compact', 'segment.bytes=1048576', 'min.cleanable.dirty.ratio=0.01'],
    }
    for (const name of ['bulk', 'java', 'latest'] as const) {
      const shape = ['--partitions', String(TOPICS[name]), '--replication-factor', '3']
      const client = ['-b', this.#bootstrap, '--command-config', this.#files.properties]
      const { code, stderr } = await run([
        'topics',
        'create',
        name,
        ...shape,
        ...configs[name].flatMap((one) => ['--config', one]),
        ...client,
      ])
      expect(code === 0, () => stderr)
    }
  }

  async during(faults: Promise<void>): Promise<void> {
    let isOver = false
    const repeat = async (step: () => Promise<unknown>) => {
      while (!isOver) await step()
    }
    const java = this.#start([
      ...['java', ...SHORT_LIVED_JVM, '-cp', `${this.#files.jars}/*`, 'org.apache.kafka.tools.VerifiableProducer'],
      ...['--bootstrap-server', this.#bootstrap, '--command-config', this.#files.properties],
      ...['--topic', 'java', '--throughput', '500', '--repeating-keys', '1000'],
    ])
    const readers: Program[] = []
    const readOld = () => {
      readers.push(this.#kcat(['-C', '-t', 'bulk', '-o', 'beginning', '-e', '-q', '-f', '']))
      return readers.at(-1)!.exited
    }
    const ended = faults.finally(() => {
      isOver = true
      for (const reader of readers) reader.signal('SIGKILL')
    })
    await Promise.all([ended, repeat(() => this.#writeRound()), repeat(readOld), repeat(readOld)])
    await java.kill()
    // On a slow machine, compaction would otherwise have nothing to remove.
    while (this.#rounds < 4) await this.#writeRound()
    const acknowledged = java.stdout
      .split('\n')
      .filter((line) => line.includes('"producer_send_success"') && line.endsWith('}'))
    this.#ofJava = acknowledged.map((line) => JSON.parse(line).value)
    expect(this.#ofJava.length > 0, () => `Java wrote nothing: ${java.stderr}`)
  }

  async verify(checks: Checks): Promise<void> {
    const read = async (topic: string, format: string) => {
      const kcat = this.#kcat(['-C', '-t', topic, '-o', 'beginning', '-e', '-q', '-f', `${format}\n`])
      await kcat.exited
      return kcat.stdout.trimEnd().split('\n')
    }
    const written = this.#rounds * ROUND_RECORDS
    const keys = new Set(await read('bulk', '%k'))
    checks.check(`all ${written} records of librdkafka are there`, keys.size === written, () => `${keys.size}`)
    const values = new Set(await read('java', '%s'))
    checks.check(
      `all ${this.#ofJava.length} records of Java are there`,
      this.#ofJava.every((value) => values.has(value)),
    )
    const lines = await read('latest', '%k %s')
    const latest = new Map(lines.map((line) => line.split(' ', 2) as [string, string]))
    const isNewest =
      latest.size === ROUND_RECORDS && [...latest.values()].every((round) => round === `${this.#rounds - 1}`)
    checks.check('each compacted key has its newest value', isNewest)
    checks.check(`compaction has left ${lines.length} of ${written} records`, lines.length < written)
  }

  async end(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.kill()))
  }

  async #writeRound(): Promise<void> {
    const round = this.#rounds
    const lines = {
      bulk: (at: number) => `${round}-${at}:${PADDING}\n`,
      latest: (at: number) => `${at}:${round} ${PADDING.slice(700)}\n`,
    }
    for (const [topic, lineOf] of Object.entries(lines)) {
      const kcat = this.#kcat(['-P', '-t', topic, '-K:', '-E', '-X', 'enable.idempotence=true'])
      kcat.child.stdin!.end(upTo(ROUND_RECORDS).map(lineOf).join(''))
      const { code } = await kcat.exited
      expect(code === 0, () => `kcat: ${kcat.stderr}`)
    }
    if (++this.#rounds % 10 === 0) say(`${this.#rounds * ROUND_RECORDS} records of 1 kB`)
  }

  #kcat(args: readonly string[]): Program {
    const tls = ['-X', 'security.protocol=ssl', '-X', `ssl.ca.location=${this.#files.caFile}`]
    return this.#start(['kcat', '-b', this.#bootstrap, ...tls, ...args])
  }

  #start(command: readonly string[]): Program {
    this.#programs.push(new Program({ command }))
    return this.#programs.at(-1)!
  }
}
