import { ErrorCode } from '../../protocol/errors.ts'
import { PeerError } from '../../src/net/peer.ts'
import { REPLICATED, verify } from './cluster.ts'
import { ClusterClient, type PartitionState } from './cluster-client.ts'
import { Ledger } from './ledger.ts'
import { hostOf, inNamespaces, type Namespaces } from './namespaces.ts'
import { COMBINED, Nodes, SOAK_TIMES } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from './outcome.ts'
import { Probe } from './probe.ts'
import { sleep, spread } from './waiting.ts'

const PARTITIONS = 3
const ISOLATED_MS = 12_000
const PRODUCE_TIMEOUT_MS = 500

/**
 * Cuts a leader off from its followers and the controller, while clients keep writing to it. No record acknowledged
 * with acks=all may be lost. The test runs in a child process, inside a network namespace that can reach all nodes.
 */
export const isolatedSoak = (run: SoakRun): Promise<Outcome> =>
  inNamespaces(run, (namespaces) => startIsolated(run, namespaces))

function startIsolated(run: SoakRun, namespaces: Namespaces): Promise<Outcome> {
  const start = () =>
    Nodes.start({
      random: run.random,
      roles: COMBINED,
      config: { ...SOAK_TIMES, ...REPLICATED },
      host: hostOf,
      prefix: (id) => ['ip', 'netns', 'exec', namespaces.of(id)],
    })
  return withNodes(run, 'a leader that only clients can reach', start, (nodes, checks) =>
    isolate(run, nodes, checks, namespaces),
  )
}

async function isolate(run: SoakRun, nodes: Nodes, checks: Checks, namespaces: Namespaces): Promise<void> {
  const client = new ClusterClient(nodes)
  const probe = new Probe(client, new Ledger('probe', PARTITIONS, false))
  const pinned = new Ledger('pinned', PARTITIONS, false)
  for (const { topic } of [probe.ledger, pinned]) await client.createTopic(topic, PARTITIONS, 3)
  probe.start()
  const endMs = performance.now() + run.minutes * 60_000
  const outages: number[] = []
  const count = { rounds: 0, before: 0, isolated: 0, whileIsolated: 0 }
  do {
    await client.waitForIsr(null)
    const victim = nodes.all[count.rounds++ % nodes.all.length]!
    const led = (await client.partitions(null)).filter(({ leader }) => leader === victim.id)
    const sender = new PinnedProducer(client, pinned, victim.id, indexesOf(led, pinned.topic))
    sender.start()
    await sleep(1000)
    const cutMs = performance.now()
    namespaces.cut(victim.id)
    client.avoided.add(victim.id)
    await sleep(ISOLATED_MS)
    const healedMs = performance.now()
    namespaces.heal(victim.id)
    client.avoided.delete(victim.id)
    for (const index of indexesOf(led, probe.ledger.topic)) outages.push(probe.unavailableMs(index, cutMs) ?? Infinity)
    await client.waitForIsr(null)
    await sender.stop()
    count.before += sender.acknowledged(0, cutMs)
    count.isolated += sender.sent(cutMs, healedMs)
    count.whileIsolated += sender.acknowledged(cutMs, healedMs)
  } while (performance.now() < endMs)
  await probe.stop()
  say(`isolated ${count.rounds} leaders for ${ISOLATED_MS} ms each, while a client kept writing to them:`)
  say(
    `  ${count.before} records acknowledged before; ${count.isolated} sent and ${count.whileIsolated} acknowledged while isolated`,
  )
  say(`their partitions were available on other brokers after ${spread(outages)}`)
  checks.check('an isolated leader acknowledges nothing with acks=all', count.whileIsolated === 0 && count.isolated > 0)
  checks.check(
    'its partitions become available on other brokers',
    outages.every((ms) => ms < ISOLATED_MS),
  )
  for (const ledger of [probe.ledger, pinned]) await verify(client, ledger, checks)
  await client.close()
}

const indexesOf = (partitions: readonly PartitionState[], of: string): number[] =>
  partitions.filter(({ topic }) => topic === of).map(({ index }) => index)

/** A producer that never refreshes its metadata: it sends all acks=all requests to one broker, one at a time. */
class PinnedProducer {
  readonly #client: ClusterClient
  readonly #ledger: Ledger
  readonly #to: number
  readonly #partitions: readonly number[]
  readonly #requests: { sentMs: number; isAcknowledged: boolean }[] = []
  #running: Promise<unknown> | undefined
  #ending = false

  constructor(client: ClusterClient, ledger: Ledger, to: number, partitions: readonly number[]) {
    this.#client = client
    this.#ledger = ledger
    this.#to = to
    this.#partitions = partitions
  }

  start(): void {
    this.#running = Promise.all(this.#partitions.map((partition) => this.#loop(partition)))
  }

  async stop(): Promise<void> {
    this.#ending = true
    await this.#running
  }

  sent(fromMs: number, toMs: number): number {
    return this.#requests.filter(({ sentMs }) => sentMs >= fromMs && sentMs < toMs).length
  }

  acknowledged(fromMs: number, toMs: number): number {
    return this.#requests.filter(({ sentMs, isAcknowledged }) => isAcknowledged && sentMs >= fromMs && sentMs < toMs)
      .length
  }

  async #loop(partition: number): Promise<void> {
    const { topic } = this.#ledger
    while (!this.#ending) {
      const { first, values } = this.#ledger.take(partition, 1)
      const request = { sentMs: performance.now(), isAcknowledged: false }
      this.#requests.push(request)
      try {
        const options = { timeoutMs: PRODUCE_TIMEOUT_MS }
        const { errorCode, baseOffset } = await this.#client.produce(this.#to, topic, partition, values, options)
        request.isAcknowledged = errorCode === ErrorCode.NONE
        if (request.isAcknowledged) this.#ledger.acknowledge(partition, first, 1, Number(baseOffset))
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
      await sleep(20)
    }
  }
}
