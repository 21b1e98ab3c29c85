import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { run } from '../../node/broker-process.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import { hostOf } from '../namespaces.ts'
import type { Nodes, SoakNode } from '../nodes.ts'
import { say } from '../outcome.ts'
import type { Probe } from '../probe.ts'
import { sleep, until } from '../waiting.ts'
import { IDS, nameOf, type Site } from './site.ts'

interface Stage {
  readonly site: Site
  readonly nodes: Nodes
  readonly client: ClusterClient
  readonly probe: Probe
  readonly controller: SoakNode
  /** A node that is not the active controller. */
  readonly other: SoakNode
}

/** Causes a fault, and leaves it in place. Returns the node that may be fenced. */
type Case = (stage: Stage) => Promise<SoakNode | undefined>

/** Longer than broker.session.timeout.ms, so that a broker that cannot heartbeat is fenced. */
const WATCH_MS = 11_000
const IDLE_MS = 6000

async function expectDnsNamed({ other }: Stage, text: RegExp): Promise<void> {
  const doctor = async () => (await run(['doctor', '-b', `${other.address.host}:${other.address.port}`])).stdout
  await until(30_000, 'doctor did not name DNS', doctor, (report) => text.test(report))
  expect(text.test(other.log), () => `the log of node ${other.id} does not name DNS`)
}

/** Creates a topic through each broker, without a retry. Returns the longest time. */
async function createThroughEach({ client }: Stage, prefix: string): Promise<number> {
  const times = IDS.map(async (id) => {
    const startMs = performance.now()
    const topics = [{ name: `${prefix}-${id}`, numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] }]
    const limit = { timeoutMs: 20_000 }
    const response = await (await client.peer(id)).send(API_KEY.CREATE_TOPICS, { topics, ...limit }, limit)
    expect(response.topics[0]!.errorCode === ErrorCode.NONE, () => JSON.stringify(response.topics))
    return Math.round(performance.now() - startMs)
  })
  return Math.max(...(await Promise.all(times)))
}

export const CASES: Readonly<Record<string, Case>> = {
  /** The first of two name servers is silent, so each look-up takes 5 s. The active controller restarts. */
  async 'slow-server'(stage) {
    const { site, controller, client } = stage
    site.dns.fault = (_, server) => (server === 0 ? 'silent' : undefined)
    await controller.stop()
    await controller.start()
    await client.waitForIsr(null)
    await expectDnsNamed(stage, /DNS is slow to answer/)
    return controller
  },

  /** The active controller is killed, and look-ups of its name get no answer. */
  async 'dead-name'({ site, controller }) {
    site.dns.fault = (name) => (name === nameOf(controller.id) ? 'silent' : undefined)
    await controller.kill()
    await sleep(WATCH_MS)
    return controller
  },

  /** Every look-up fails while topics are created. */
  async 'failing-servers'(stage) {
    stage.site.dns.fault = () => 'servfail'
    await createThroughEach(stage, 'without-dns')
    await sleep(WATCH_MS)
    await expectDnsNamed(stage, /DNS fails with EAI_AGAIN/)
    return undefined
  },

  /** Open connections between the nodes work, and new ones get no answer. A topic is created while the leaders are quiet. */
  async 'no-new-connections'({ site, controller, client, probe }) {
    await probe.paused(async () => {
      for (const id of IDS) site.drop(id, `ip saddr { ${[...site.dns.addresses.values()]} } tcp flags == syn`)
      const topics = [{ name: 'quiet', numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] }]
      await (await client.peer(controller.id)).send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: 3000 })
      await sleep(300)
    })
    await client.waitForIsr(['quiet'])
    await sleep(WATCH_MS)
    return undefined
  },

  /** A firewall forgets the idle connections. Then topics are created, and the active controller is killed. */
  async 'forgotten-connections'(stage) {
    await createThroughEach(stage, 'before')
    await sleep(IDLE_MS + 1000)
    const forgotten = stage.site.forgetIdle(IDLE_MS)
    expect(forgotten >= 2, () => `only ${forgotten} connections were idle`)
    say(`with ${forgotten} forgotten connections, CreateTopics took ${await createThroughEach(stage, 'after')} ms`)
    await stage.controller.kill()
    return stage.controller
  },

  /** One broker gets no packets from the active controller's machine. Clients and the third node still reach it. */
  async 'replaced-leader'({ site, controller, other, client }) {
    site.drop(other.id, `ip saddr ${site.dns.addresses.get(nameOf(controller.id))}`)
    const brokersAt = async ({ id }: SoakNode) =>
      (await (await client.peer(id)).send(API_KEY.METADATA, { topics: [] })).brokers.length
    await until(
      60_000,
      'the broker was not fenced',
      () => brokersAt(controller),
      (live) => live === 2,
    )
    const fencedMs = performance.now()
    const isOutdated = () =>
      brokersAt(other).then(
        (live) => live === 3,
        () => false,
      )
    await until(60_000, 'the broker did not send its clients on', isOutdated, (is) => !is)
    say(`the replaced leader sent its clients on ${Math.round(performance.now() - fencedMs)} ms after its fencing`)
    return other
  },

  /** A node is killed, loses its name and its address, and returns at another one, as a pod does. */
  async 'new-address'({ site, controller, client, probe }) {
    site.dns.addresses.delete(nameOf(controller.id))
    await controller.kill()
    await probe.allWritten()
    site.move(controller.id, hostOf(100 + controller.id))
    const startMs = performance.now()
    await controller.start()
    await client.waitForIsr(null)
    say(`the node was in sync at its new address ${Math.round(performance.now() - startMs)} ms after its start`)
    return controller
  },
}
