// The module `odradek/testcontainers`, which stands in for `@testcontainers/kafka`. It is bundled on its own.
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { type Duration, fromTemporal } from '../../base/temporal.ts'
import { connect } from '../library/connect.ts'
import type { RemoteControls } from '../library/remote-types.ts'
import { type Addresses, OwnedBroker, runCommand } from './owned-broker.ts'
import { AFTER_START, addRefusals, BEFORE_START, refusal } from './refusals.ts'

/** The port on which Testcontainers' Kafka serves clients outside the container. */
const KAFKA_PORT = 9093
/** The addresses of the broker for a command inside the container. */
const OWN_ADDRESS = /(?:localhost|127\.0\.0\.1):909[23]\b/
// The bundle lies as deep in the package as this file.
const PROGRAM = fileURLToPath(new URL('../../../bin/odradek.js', import.meta.url))

type Port = number | `${number}/${'tcp' | 'udp'}`
type Labels = Record<string, string>

function checkPort(method: string, port: Port, protocol = 'tcp'): void {
  const full = String(port).includes('/') ? port : `${port}/${protocol}`
  if (full !== `${KAFKA_PORT}/tcp`) throw refusal(`${method}(${port})`, `clients connect to port ${KAFKA_PORT}`)
}

function checkNoOptions(method: string, options: object): void {
  const names = Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : name))
  if (names.length > 0) throw refusal(`${method}() with ${names.join(', ')}`, 'leave that out')
}

/** Starts Odradek in a process of its own, in place of a container. */
export class KafkaContainer {
  readonly #image: string
  readonly #variables: Record<string, string> = {}
  readonly #labels: Labels = {}
  #name: string | undefined
  #port = 0
  #timeoutMs = 180_000
  #logConsumer: ((stream: Readable) => unknown) | undefined

  /** @param image the broker offers the APIs of the Kafka release that the tag names. Nothing is pulled. */
  constructor(image = 'confluentinc/cp-kafka:latest') {
    this.#image = image
  }

  /** The broker always runs in KRaft mode. */
  withKraft(): this {
    return this
  }

  /** Sets broker configs by variables such as `KAFKA_NUM_PARTITIONS`. `start` refuses those about listeners. */
  withEnvironment(environment: Record<string, string>): this {
    Object.assign(this.#variables, environment)
    return this
  }

  /** Takes 9093, or `{ container: 9093, host }` for a fixed port. */
  withExposedPorts(...ports: (Port | { container: number; host: number; protocol?: string })[]): this {
    for (const port of ports) {
      if (typeof port !== 'object') checkPort('withExposedPorts', port)
      else {
        checkPort('withExposedPorts', port.container, port.protocol)
        this.#port = port.host
      }
    }
    return this
  }

  withStartupTimeout(timeoutMs: Duration): this {
    this.#timeoutMs = fromTemporal('the startup timeout', 'duration', timeoutMs)
    return this
  }

  /** `start` resolves when the broker serves clients, which is what a strategy for Kafka waits for. */
  withWaitStrategy(_strategy: unknown): this {
    return this
  }

  withLogConsumer(consumer: (stream: Readable) => unknown): this {
    this.#logConsumer = consumer
    return this
  }

  withName(name: string): this {
    this.#name = name
    return this
  }

  withLabels(labels: Labels): this {
    Object.assign(this.#labels, labels)
    return this
  }

  async start(): Promise<StartedKafkaContainer> {
    const flags = [`--stand-in=${this.#image}`, `--port=${this.#port}`, '--controls=0']
    const broker = new OwnedBroker(PROGRAM, flags, this.#variables)
    const ready = broker.ready(this.#timeoutMs)
    this.#logConsumer?.(broker.logs())
    const token = this.#variables.KAFKA_ODRADEK_CONTROLS_TOKEN
    return new StartedKafkaContainer(broker, await ready, { name: this.#name, labels: { ...this.#labels }, token })
  }
}

interface Details {
  readonly name: string | undefined
  readonly labels: Labels
  readonly token: string | undefined
}

export class StartedKafkaContainer implements AsyncDisposable {
  /** Odradek's test controls, such as `faults` and `waitForMessages`. */
  readonly controls: RemoteControls
  readonly #broker: OwnedBroker
  readonly #address: URL
  readonly #details: Details

  constructor(broker: OwnedBroker, { bootstrap, controls }: Addresses, details: Details) {
    this.controls = connect(controls, { token: details.token })
    this.#broker = broker
    this.#address = new URL(`kafka://${bootstrap}`)
    this.#details = details
  }

  getHost(): string {
    return this.#address.hostname
  }

  getMappedPort(port: Port, protocol?: string): number {
    checkPort('getMappedPort', port, protocol)
    return this.getFirstMappedPort()
  }

  getFirstMappedPort(): number {
    return Number(this.#address.port)
  }

  getName(): string {
    return `/${this.#details.name ?? `odradek-${this.#address.port}`}`
  }

  getLabels(): Labels {
    return this.#details.labels
  }

  /** Runs one of Apache Kafka's tools, such as `kafka-topics`. In its arguments, `localhost:9092` is this broker. */
  async exec(
    command: string | string[],
    options: Record<string, never> = {},
  ): Promise<{ output: string; stdout: string; stderr: string; exitCode: number }> {
    checkNoOptions('exec', options)
    const [path = '', ...args] = typeof command === 'string' ? command.trim().split(/\s+/) : command
    const [, tool] = /(?:^|\/)(kafka-[a-z-]+)(?:\.sh)?$/.exec(path) ?? []
    if (tool === undefined) throw refusal(`exec() of ${path}`, 'call a tool such as kafka-topics, without a shell')
    const result = await runCommand(PROGRAM, [tool, ...args.map((arg) => arg.replace(OWN_ADDRESS, this.#address.host))])
    return { ...result, output: result.stdout + result.stderr }
  }

  async logs({ tail, ...others }: { tail?: number } = {}): Promise<Readable> {
    checkNoOptions('logs', others)
    return this.#broker.logs(tail)
  }

  /** Keeps the data and the port. The broker stops cleanly and at once, so it needs no `timeout`. */
  restart(_options?: { timeout?: number }): Promise<void> {
    return this.controls.restart()
  }

  /** Does to clients what `docker pause` does. */
  pause(): Promise<void> {
    return this.controls.pause()
  }

  unpause(): Promise<void> {
    return this.controls.unpause()
  }

  /** Ends the broker, and removes its data. */
  async stop(options: { timeout?: number; remove?: true; removeVolumes?: true } = {}): Promise<void> {
    for (const name of ['remove', 'removeVolumes'] as const)
      if (options[name] === (false as boolean)) throw refusal(`stop() with ${name}: false`, 'restart() keeps the data')
    await this.#broker.stop()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}

addRefusals(KafkaContainer.prototype, BEFORE_START)
addRefusals(StartedKafkaContainer.prototype, AFTER_START)
