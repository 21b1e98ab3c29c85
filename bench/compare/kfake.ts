import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Program, ROOT } from '../../test/node/broker-process.ts'
import type { Started } from '../both-brokers.ts'
import { startBroker } from '../child.ts'
import type { Contender } from './contender.ts'

/** Downloads and builds kfake, a fake Kafka broker written in Go, and returns the path of the executable. */
export function buildKfake(): string {
  const binary = join(ROOT, 'dist/kfake')
  execFileSync('go', ['build', '-o', binary], { cwd: join(ROOT, 'bench/compare/kfake'), stdio: 'inherit' })
  return binary
}

export async function startKfake(binary: string): Promise<{ address: string; pid: number; stop(): Promise<unknown> }> {
  const program = new Program({ command: [binary] })
  const address = await program.waitFor('it listened', ({ stdout }) => /^(\S+)\n/.exec(stdout)?.[1])
  return { address, pid: program.child.pid!, stop: () => program.kill() }
}

/** Starts two brokers to compare: Odradek, with the given arguments, and kfake, a fake Kafka broker written in Go. */
export async function startBesideKfake(args: readonly string[]): Promise<Started<Contender>> {
  const binary = buildKfake()
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  const brokers = [await startBroker(dataDir, args), await startKfake(binary)]
  return {
    contenders: brokers.map(({ address, pid }) => ({ bootstrap: [address], all: [{ pid: pid! }] })),
    async stop() {
      for (const broker of brokers) await broker.stop()
      rmSync(dataDir, { recursive: true })
    },
  }
}
