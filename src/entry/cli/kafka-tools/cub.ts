import type { Client } from '../../../tools/client/client.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { CommandError } from '../common/command-error.ts'
import { UsageError } from './command-line.ts'
import { connected, fileProperties } from './connection.ts'
import { commandOf, type Tool } from './tool.ts'

const POLL_MS = 200

/**
 * Imitates `cub` (Confluent utility belt), a tool in Confluent's Docker images. Setup containers run `cub` to wait
 * until a cluster is ready.
 */
export const tool: Tool = {
  about: 'Waits until a cluster is ready.',
  commands: { 'kafka-ready BROKERS SECONDS': 'wait at most SECONDS until the cluster has BROKERS live brokers' },
  options: {
    'bootstrap-server SERVERS': 'host:port of one or more brokers, comma-separated (-b)',
    'config FILE': 'client properties, such as security.protocol and sasl.jaas.config (-c)',
    'security-protocol PROTOCOL': 'accepted and ignored, since it chooses among the listeners in ZooKeeper (-s)',
  },
  aliases: {
    b: 'bootstrap-server',
    bootstrap_broker_list: 'bootstrap-server',
    c: 'config',
    s: 'security-protocol',
    z: 'zookeeper',
    zookeeper_connect: 'zookeeper',
  },
  async run(line) {
    commandOf(line, tool)
    const numbers = line.words.slice(1)
    if (numbers.length !== 2 || !numbers.every((word) => /^\d+$/.test(word)))
      throw new UsageError('kafka-ready needs two numbers: the expected brokers, and the time limit in seconds.')
    const patienceMs = Number(numbers[1]) * 1000
    const deadline = performance.now() + patienceMs
    const properties = fileProperties(line, 'config')
    await connected(line, (client) => awaitBrokers(client, Number(numbers[0]), deadline), { properties, patienceMs })
    return true
  },
}

async function awaitBrokers(client: Client, expected: number, deadline: number): Promise<void> {
  for (;;) {
    await retrying(client, () => client.topics([]), { forMs: Math.max(0, Math.round(deadline - performance.now())) })
    const found = client.brokers.size
    if (found >= expected) return
    if (performance.now() >= deadline) throw new CommandError(`Expected ${expected} brokers but found only ${found}.`)
    await client.pause(POLL_MS)
  }
}
