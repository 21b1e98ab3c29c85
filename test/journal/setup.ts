import { Kafka, logLevel, Partitioners } from 'kafkajs'
import type { Test } from 'tap'
import { createSystem } from '../../src/base/system/create-system.ts'
import type { ClusterEvent } from '../../src/journal/events.ts'
import { fits } from '../../src/journal/events.ts'
import { textOf } from '../../src/journal/text.ts'
import { JournalReader } from '../../src/tools/client/journal.ts'
import { connect } from '../tools/findings/setup.ts'
import { until } from '../until.ts'

export const kafkaOf = (brokers: string, clientId?: string) =>
  new Kafka({ brokers: brokers.split(','), logLevel: logLevel.NOTHING, ...(clientId && { clientId }) })

export async function producerOf(t: Test, kafka: Kafka) {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  t.teardown(() => producer.disconnect())
  await producer.connect()
  const send = (topic: string, count: number, partition = 0) =>
    producer.send({ topic, messages: Array.from({ length: count }, () => ({ value: 'v', partition })) })
  return { send, disconnect: () => producer.disconnect() }
}

/** Follows the journals of a cluster. */
export async function follow(t: Test, bootstrapServers: string) {
  const client = await connect(t, Number(bootstrapServers.split(',')[0]!.split(':').at(-1)))
  await client.topics([])
  const newReader = () => new JournalReader(client, createSystem().clock)
  const reader = newReader()
  const events: ClusterEvent[] = []
  const linesOf = (all: ClusterEvent[]) => all.filter((event) => fits(event, {})).map(textOf)
  return {
    events,
    lines: () => linesOf(events),
    /** Returns what a watch that begins now would print. */
    past: async () => linesOf(await newReader().read(true)),
    async sees(wanted: string | RegExp) {
      const has = () =>
        linesOf(events).some((line) => (typeof wanted === 'string' ? line === wanted : wanted.test(line)))
      await until(async () => events.push(...(await reader.read())) && has()).catch((error) => {
        throw new Error(`no event ${wanted} in:\n${linesOf(events).join('\n')}`, { cause: error })
      })
      t.pass(String(wanted))
    },
  }
}
