import {
  type Consumer,
  type ConsumerConfig,
  type EachMessageHandler,
  Kafka,
  type KafkaConfig,
  logLevel,
  type Message,
  type Producer,
} from 'kafkajs'
import type { Test } from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Client } from '../../../src/tools/client/client.ts'
import type { FindingsOptions, TestControls } from '../../../src/tools/controls/controls.ts'
import type { Finding, FindingKind } from '../../../src/tools/findings/finding.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { QUICK } from '../controls/setup.ts'

export const KEEP_SESSIONS = { keepSessions: true }

export const kindsOf = async (broker: TestControls) => (await broker.findings()).map(({ kind }) => kind)

/**
 * Waits until the broker's health checks report a problem (a finding). Asserts that there is exactly one, and returns
 * it.
 */
export async function onlyFinding(t: Test, broker: TestControls): Promise<Finding> {
  await until(async () => (await broker.findings()).length)
  const findings = await broker.findings()
  t.equal(findings.length, 1, findings.map(({ summary }) => summary).join(' '))
  return findings[0]!
}

export const doctor = (bootstrap: string, ...args: string[]) => runCheck('doctor', bootstrap, ...args)

/** Runs a command in this process. The result has the exit code that the program would have. */
export async function runCheck(command: 'doctor' | 'scrub', bootstrap: string, ...args: string[]) {
  const result = await runCommand([command, '-b', bootstrap, ...args])
  const code = process.exitCode || result.code
  process.exitCode = 0
  return { ...result, code }
}

/** Waits until the broker's health checks report a problem of the given kind, and returns that finding. */
export async function findingOf(broker: TestControls, kind: FindingKind): Promise<Finding> {
  let found: Finding | undefined
  await until(async () => {
    found = (await broker.findings()).find((finding) => finding.kind === kind)
    return found
  })
  return found!
}

/** Connects Odradek's own Kafka client to a broker, with the client id `odradek-console`. */
export async function connect(t: Test, port: number): Promise<Client> {
  const options = { clientId: 'odradek-console', software: { name: 'test', version: '1' }, security: {} }
  const client = await Client.connect(createSystem(), [{ host: '127.0.0.1', port }], options)
  t.teardown(() => client.close())
  return client
}

interface ConsumerOptions extends Partial<ConsumerConfig> {
  readonly fromBeginning?: boolean
  readonly autoCommit?: boolean
  readonly eachMessage?: EachMessageHandler
}

/** Runs a member of the group `billing` until the test ends. */
export async function consume(t: Test, kafka: Kafka, topic: string, options: ConsumerOptions = {}): Promise<Consumer> {
  const { fromBeginning = true, autoCommit = true, eachMessage = async () => {}, ...config } = options
  const consumer = kafka.consumer({ groupId: 'billing', ...QUICK, maxWaitTimeInMs: 20, ...config })
  t.teardown(() => consumer.disconnect())
  await consumer.subscribe({ topic, fromBeginning })
  await consumer.run({ autoCommit, eachMessage })
  return consumer
}

/** Resolves once the broker has received a Fetch request. */
export const fetched = (broker: TestControls) => until(() => broker.activity.requests({ api: 'Fetch' }).length)

/** Returns a connected producer, which is disconnected at the end of the test. */
export async function producerOf(t: Test, kafka: Kafka, config: Parameters<Kafka['producer']>[0] = {}) {
  const producer = kafka.producer(config)
  t.teardown(() => producer.disconnect())
  await producer.connect()
  return producer
}

/** Sends one record. */
export const send = (producer: Pick<Producer, 'send'>, topic: string, message: Partial<Message> = {}) =>
  producer.send({ topic, messages: [{ value: 'x', ...message }] })

/** Returns a kafkajs client with the id `shop`, which does not repeat a request that has failed. */
export const impatient = ({ bootstrapServers }: { bootstrapServers: string }, config: Partial<KafkaConfig> = {}) =>
  new Kafka({
    clientId: 'shop',
    brokers: [bootstrapServers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    ...config,
  })

/** Runs `step` a number of times, and advances the clock by `interval` before each. */
export async function every(broker: TestControls, interval: string, times: number, step: (at: number) => unknown) {
  for (let at = 0; at < times; at++) {
    await broker.clock.advance(interval, KEEP_SESSIONS)
    await step(at)
  }
}

/** Runs a member of the group `billing` that reads all of `orders`, and returns a function that commits for it. */
export async function committer(t: Test, broker: TestControls, kafka: Kafka) {
  const consumer = await consume(t, kafka, 'orders', { autoCommit: false })
  await fetched(broker)
  return (offset: number, partition = 0) =>
    consumer.commitOffsets([{ topic: 'orders', partition, offset: String(offset) }])
}

export const values = (length: number): string[] => Array.from({ length }, () => 'x')

/** Asserts that the broker's health checks report no problems, either now or 15 minutes later. */
export async function staysHealthy(t: Test, broker: TestControls, options: FindingsOptions = {}): Promise<void> {
  t.same(await broker.findings(options), [])
  await broker.clock.advance('15m', KEEP_SESSIONS)
  t.same(await broker.findings(options), [])
}
