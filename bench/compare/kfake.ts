import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { Program, ROOT } from '../../test/node/broker-process.ts'
import { withBroker } from '../child.ts'
import type { Contender } from './contender.ts'

/** Runs `work` with this broker and with kfake, in this order. Go downloads and builds kfake. */
export async function withKfake(
  args: readonly string[],
  work: (contenders: readonly Contender[]) => Promise<void>,
): Promise<void> {
  const binary = join(ROOT, 'dist/kfake')
  execFileSync('go', ['build', '-o', binary], { cwd: join(ROOT, 'bench/compare/kfake'), stdio: 'inherit' })
  const program = new Program({ command: [binary] })
  try {
    const listening = await program.waitFor('it listened', ({ stdout }) => /^(\S+)\n/.exec(stdout)?.[1])
    const kfake = { bootstrap: [listening], all: [{ pid: program.child.pid! }] }
    await withBroker(({ address, pid }) => work([{ bootstrap: [address], all: [{ pid: pid! }] }, kfake]), args)
  } finally {
    await program.kill()
  }
}
