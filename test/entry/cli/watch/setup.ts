import type { Test } from 'tap'
import { Program } from '../../../node/broker-process.ts'
import { runCommand } from '../command.ts'

type Cluster = { readonly bootstrapServers: string }

/** Runs a command in this process. Its lines lack their times, and their columns are joined by two spaces. */
export async function look({ bootstrapServers }: Cluster, ...args: string[]) {
  const result = await runCommand([...args, '-b', bootstrapServers])
  const code = process.exitCode || result.code
  process.exitCode = 0
  const lines = result.stdout.split('\n').slice(0, -1)
  return {
    ...result,
    code,
    lines: lines.map((line) => line.replace(/^[\d :-]*\d\d:\d\d {2}/, '').replace(/ {2,}/g, '  ')),
  }
}

export function follow(t: Test, { bootstrapServers }: Cluster, ...args: string[]) {
  const program = new Program({ args: ['watch', '-b', bootstrapServers, ...args] })
  t.teardown(() => program.kill())
  return { program, sees: (text: string) => program.waitFor(text, ({ stdout }) => stdout.includes(text)) }
}
