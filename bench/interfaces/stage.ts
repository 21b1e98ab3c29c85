// A fresh broker of one build, and the programs whose cost is measured beside it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePortRow } from '../../test/ports.ts'
import { cpuSeconds, type StartedBroker, withBroker } from '../child.ts'
import { startDelayingProxy } from '../compare/apart/delaying-proxy.ts'

const ROUND_TRIP_MS = 20

export interface Costs {
  readonly wall: number
  /** The program's CPU seconds. */
  readonly cpu: number
  /** The CPU seconds of the program and of the broker. */
  readonly both: number
  readonly peakMiB: number
}

export interface RunOptions {
  /** The path of the standard input. */
  readonly input?: string
  /** The run fails unless the program prints so many lines. */
  readonly lines?: number
}

export class Stage {
  /** The package whose broker runs. */
  readonly root: string
  readonly near: string
  /** The same broker behind a proxy that makes each round trip take 20 ms. */
  readonly far: string
  readonly registry: string
  readonly controls: string
  readonly console: string
  readonly #pid: number | null
  readonly #folder: string

  constructor(binary: string, { output, pid }: StartedBroker, near: string, far: string, folder: string) {
    this.root = join(binary, '../..')
    this.near = near
    this.far = far
    this.registry = /schema registry: (\S+)/.exec(output)![1]!
    this.controls = /controls: (\S+)/.exec(output)![1]!
    this.console = /console: (\S+)/.exec(output)![1]!
    this.#pid = pid
    this.#folder = folder
  }

  odradek(args: readonly string[], options?: RunOptions): Promise<Costs> {
    return this.run([process.execPath, join(this.root, 'bin/odradek.js'), ...args], options)
  }

  async run(command: readonly string[], { input = '/dev/null', lines }: RunOptions = {}): Promise<Costs> {
    const times = join(this.#folder, 'times')
    const stdin = openSync(input, 'r')
    const env = { PATH: process.env.PATH, ODRADEK_SCHEMA_REGISTRY_URL: this.registry }
    const [startMs, brokerBefore] = [performance.now(), cpuSeconds(this.#pid)!]
    const child = spawn('time', ['-f', '%U %S %M', '-o', times, ...command], { env, stdio: [stdin, 'pipe', 'pipe'] })
    closeSync(stdin)
    let [printed, errors] = [0, '']
    child.stdout!.on('data', (chunk: Buffer) => {
      for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, at + 1)) printed++
    })
    child.stderr!.on('data', (chunk) => (errors += chunk))
    const [code] = await once(child, 'close')
    const wall = (performance.now() - startMs) / 1000
    if (code !== 0 || printed !== (lines ?? printed))
      throw new Error(`${command.join(' ')} has printed ${printed} lines, and exited with ${code}:\n${errors}`)
    const [user, system, kib] = readFileSync(times, 'utf8').split(' ').map(Number) as [number, number, number]
    const cpu = user + system
    return { wall, cpu, both: cpu + cpuSeconds(this.#pid)! - brokerBefore, peakMiB: kib / 1024 }
  }

  /** Runs a program that times a part of itself, and writes the seconds to the file that its last argument names. */
  async timed(kind: 'wall' | 'cpu', command: readonly string[], options?: RunOptions): Promise<Costs> {
    const result = this.file('seconds', '')
    const costs = await this.run([...command, result], options)
    const seconds = Number(readFileSync(result, 'utf8'))
    return kind === 'wall'
      ? { ...costs, wall: seconds }
      : { ...costs, cpu: seconds, both: costs.both - costs.cpu + seconds }
  }

  /** Returns the path of a new file. */
  file(name: string, text: string): string {
    writeFileSync(join(this.#folder, name), text)
    return join(this.#folder, name)
  }
}

export async function withStage<T>(binary: string, folder: string, work: (stage: Stage) => Promise<T>): Promise<T> {
  const nearPort = await freePortRow(2)
  const farPort = nearPort + 1
  const proxy = await startDelayingProxy(farPort, ROUND_TRIP_MS / 2)
  const [near, far] = [`127.0.0.1:${nearPort}`, `127.0.0.1:${proxy.port}`]
  const args = [
    ...['--schema-registry', '0', '--controls', '0', '--console', '0'],
    ...['--set', `listeners=PLAINTEXT://${near},FAR://127.0.0.1:${farPort}`],
    ...['--set', `advertised.listeners=PLAINTEXT://${near},FAR://${far}`],
    ...['--set', 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT'],
  ]
  try {
    return await withBroker((broker) => work(new Stage(binary, broker, near, far, folder)), args, binary)
  } finally {
    proxy.close()
  }
}
