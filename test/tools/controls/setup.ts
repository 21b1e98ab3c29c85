import { Kafka, logLevel } from 'kafkajs'
import type { Test } from 'tap'
import { type BrokerOptions, startBroker } from '../../../src/entry/library/start-broker.ts'

/** Consumer settings with short intervals, so that the consumer notices changes at once. */
export const QUICK = { heartbeatInterval: 100, maxWaitTimeInMs: 100 }

export const clientOf = ({ bootstrapServers }: { readonly bootstrapServers: string }, clientId = 'kafkajs'): Kafka =>
  new Kafka({
    clientId,
    brokers: bootstrapServers.split(','),
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 10, retries: 10 },
  })

/** Starts a broker that is stopped at the end of the test. */
export async function start(t: Test, topics: BrokerOptions['topics'] = {}, options: BrokerOptions = {}) {
  const broker = await startBroker({ topics, ...options })
  t.teardown(() => broker.stop())
  return { broker, kafka: clientOf(broker) }
}

export const valuesOf = (messages: readonly { readonly value: string | null }[]) => messages.map(({ value }) => value)
