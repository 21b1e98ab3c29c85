import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program, ready } from '../node/broker-process.ts'
import { ClusterClient } from './cluster-client.ts'
import { expect } from './content.ts'
import { COMBINED, type NodeProgram, Nodes, SOAK_TIMES, type SoakNode } from './nodes.ts'
import type { Outcome, SoakRun } from './outcome.ts'
import { sleep, spread, until } from './waiting.ts'

const CLIENTS = 20
/** The number of schema registrations that must be acknowledged between two injected faults. */
const PROGRESS = 20
const FAULTS = ['kill', 'pause', 'isolation'] as const
const WITHIN_MS = 120_000
const CONFIG = {
  ...SOAK_TIMES,
  'odradek.schema.registry.listener': '0',
  'odradek.schema.registry.compatibility': 'NONE',
  'log.roll.ms': '1000',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.min.cleanable.ratio': '0',
  'log.cleaner.delete.retention.ms': '1000',
}

interface Registered {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schema: string
}

/**
 * A client for the schema registries of three nodes. The client remembers every schema registration that was
 * acknowledged.
 */
class Registries {
  /** The registry's URL by node id. The port changes with each start. */
  readonly urls = new Map<number, string>()
  readonly acknowledged: Registered[] = []
  readonly reads = { found: 0, unavailable: 0 }
  readonly removed = new Set<Registered>()
  /** The paused node, to which clients send no new requests. */
  avoided: number | undefined
  readonly #run: SoakRun
  #schemas = 0

  constructor(soak: SoakRun) {
    this.#run = soak
  }

  readonly program = (id: number): NodeProgram => ({
    start: (file) => new Program({ args: ['start', '--config', file] }),
    ready: async (program) => {
      await ready(program)
      this.urls.set(id, /schema registry: (\S+)/.exec(program.stdout)![1]!)
    },
  })

  /** Retries a request on random nodes, as clients do, until the response is not a server error. */
  async ask<T>(method: string, path: string, body?: object, nodeId?: number): Promise<T & { error_code?: number }> {
    const send = async () => {
      const ids = [...this.urls.keys()].filter((id) => id !== this.avoided)
      const url = this.urls.get(nodeId ?? ids[this.#run.random.below(ids.length)]!)
      const response = await fetch(url + path, { method, ...(body && { body: JSON.stringify(body) }) })
      return (await response.json()) as T & { error_code?: number }
    }
    return until(WITHIN_MS, `${method} ${path} was not answered`, send, (json) => !/^5/.test(`${json.error_code}`))
  }

  async register(subject: string): Promise<Registered> {
    const schema = `{"type":"fixed","name":"F","size":${++this.#schemas}}`
    const registered = await this.ask<Registered>('POST', `/subjects/${subject}/versions`, { schema })
    expect(registered.schema === schema, () => `a registration was answered with ${JSON.stringify(registered)}`)
    this.acknowledged.push(registered)
    return registered
  }

  /** Registers a schema, which gets the highest id so far, and then deletes that schema permanently. */
  async registerAndRemove(): Promise<void> {
    const registered = await this.register(`gone-${this.#schemas}`)
    this.removed.add(registered)
    for (const query of ['', '?permanent=true']) await this.ask('DELETE', `/subjects/${registered.subject}${query}`)
  }

  /**
   * Looks up the most recently acknowledged schemas by id on one node, without retries. The node may answer with a
   * server error, but not with 404.
   */
  async checkNewestIds(nodeId: number): Promise<void> {
    const newest = this.acknowledged.filter((one) => !this.removed.has(one)).slice(-5)
    const check = async ({ id, schema }: Registered) => {
      const response = await fetch(`${this.urls.get(nodeId)}/schemas/ids/${id}`)
      const json = (await response.json()) as { schema?: string; error_code?: number }
      const isRight = json.schema === schema || json.error_code === 50004
      expect(isRight, () => `node ${nodeId} has answered ${JSON.stringify(json)} for the acknowledged id ${id}`)
      this.reads[response.ok ? 'found' : 'unavailable']++
    }
    await Promise.all(newest.map(check))
  }

  async check(when: string): Promise<void> {
    const { acknowledged, removed } = this
    const ids = new Set(acknowledged.map(({ id }) => id))
    expect(ids.size === acknowledged.length, () => `${when}: ${acknowledged.length} schemas have ${ids.size} ids`)
    const lineOf = ({ subject, version, id, schema }: Registered) => `${subject} ${version} ${id} ${schema}`
    const expected = new Set(acknowledged.filter((one) => !removed.has(one)).map(lineOf))
    for (const nodeId of this.urls.keys()) {
      const found = new Set(
        (await this.ask<Registered[]>('GET', '/schemas?deleted=true', undefined, nodeId)).map(lineOf),
      )
      const wrong = [...expected, ...found].filter((line) => !expected.has(line) || !found.has(line))
      expect(wrong.length === 0, () => `${when}: node ${nodeId} lacks or adds ${wrong.slice(0, 5).join(', ')}`)
    }
  }
}

/** Kills, pauses and isolates the leader of `_schemas` while clients register schemas at all three nodes. */
export async function registrySoak(soak: SoakRun, faults: number): Promise<Outcome> {
  const registries = new Registries(soak)
  const nodes = await Nodes.start({ random: soak.random, roles: COMBINED, config: CONFIG, program: registries.program })
  try {
    await failUnderLoad(nodes, registries, faults)
    await registries.check('after the faults')
    await registries.registerAndRemove()
    await compact(nodes, registries)
    for (const node of nodes.all) await node.kill()
    await Promise.all(nodes.all.map((node) => node.start()))
    await registries.register('last')
    await registries.check('after compaction and a restart')
    return { passed: 1, failed: 0 }
  } catch (error) {
    nodes.end()
    process.stdout.write(`VIOLATION: ${(error as Error).message}\n${nodes.describe()}\n`)
    return { passed: 0, failed: 1 }
  } finally {
    nodes.end()
    if (!soak.keep) nodes.remove()
  }
}

async function failUnderLoad(nodes: Nodes, registries: Registries, faults: number): Promise<void> {
  const { acknowledged } = registries
  let isOver = false
  const client = async (_: unknown, index: number) => {
    while (!isOver) {
      await (index === 0 ? registries.registerAndRemove() : registries.register(`subject-${index % 5}`))
      await sleep(100)
    }
  }
  const progress = async (count: number) => {
    const wanted = acknowledged.length + count
    const isReached = (length: number) => length >= wanted
    await until(WITHIN_MS, 'the clients made no progress', async () => acknowledged.length, isReached)
  }
  const cluster = new ClusterClient(nodes)
  const recoveries: number[] = []
  const fail = async () => {
    for (await progress(PROGRESS); recoveries.length < faults;) {
      await cluster.waitForIsr(['_schemas'])
      const leader = nodes.node((await cluster.partition('_schemas')).leader)
      const fault = FAULTS[recoveries.length % FAULTS.length]!
      if (fault === 'kill') await leader.kill()
      else leader.pause()
      registries.avoided = leader.id
      const from = performance.now()
      await progress(PROGRESS)
      recoveries.push(performance.now() - from)
      if (fault === 'kill') await leader.start()
      else
        await askFormerLeader(
          registries,
          leader,
          fault === 'isolation' ? nodes.all.filter((node) => node !== leader) : [],
        )
      registries.avoided = undefined
    }
    isOver = true
  }
  await Promise.all([fail(), ...Array.from({ length: CLIENTS }, client)])
  cluster.close()
  const { found, unavailable } = registries.reads
  process.stdout.write(
    `${acknowledged.length} schemas; from a fault to ${PROGRESS} more schemas: ${spread(recoveries)}\n` +
      `former leaders have found ${found} acknowledged ids, and answered 50004 for ${unavailable}\n`,
  )
}

/**
 * Checks that a former leader of `_schemas` does not answer "not found" for recently registered schemas. The lookups
 * are sent while the former leader is paused, so that they are already queued when that node resumes with stale state.
 * @param leader the former leader, which the caller must already have paused
 * @param unreachable nodes to pause during the check, so that the former leader cannot learn of its successor
 */
async function askFormerLeader(
  registries: Registries,
  leader: SoakNode,
  unreachable: readonly SoakNode[],
): Promise<void> {
  for (const node of unreachable) node.pause()
  const resume = async () => {
    await sleep(200)
    leader.resume()
  }
  await Promise.all([registries.checkNewestIds(leader.id), resume()])
  for (const node of unreachable) node.resume()
}

/** Resolves when compaction has removed the records of deleted schemas from all replicas. */
async function compact(nodes: Nodes, registries: Registries): Promise<void> {
  const remains = async () => {
    // The cleaner skips the active segment of `_schemas`, so append a record to make that segment roll. An append rolls
    // the segment if the segment is older than `log.roll.ms`, which is one second here.
    await registries.ask('PUT', '/config/other', { compatibility: 'FULL' })
    return nodes.all.filter(({ id }) => {
      const folder = join(nodes.dir, `node-${id}`, '_schemas-0')
      const segments = readdirSync(folder).filter((name) => name.endsWith('.log'))
      return segments.some((name) => readFileSync(join(folder, name)).includes('"keytype":"SCHEMA","subject":"gone-'))
    }).length
  }
  await until(WITHIN_MS, '_schemas was not compacted', remains, (count) => count === 0)
}
