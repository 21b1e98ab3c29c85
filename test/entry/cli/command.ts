import { AsyncLocalStorage } from 'node:async_hooks'
import { Readable, Writable } from 'node:stream'
import { runProgram } from '../../../src/entry/cli/run-program.ts'

export interface CommandResult {
  code: number | null
  stdout: string
  stderr: string
}

/** A stream that collects the output of a command. */
class Output extends Writable {
  readonly chunks: Buffer[] = []

  override _write(chunk: Buffer, _: BufferEncoding, done: () => void): void {
    this.chunks.push(chunk)
    done()
  }

  get text(): string {
    return Buffer.concat(this.chunks).toString()
  }
}

interface Streams {
  stdin: Readable
  stdout: Output
  stderr: Output
}

/**
 * Holds the standard streams of the CLI command that is running in the current async context. It is empty outside a
 * command.
 */
const current = new AsyncLocalStorage<Streams>()

for (const name of ['stdin', 'stdout', 'stderr'] as const) {
  const get = Object.getOwnPropertyDescriptor(process, name)!.get!
  Object.defineProperty(process, name, { get: () => current.getStore()?.[name] ?? get.call(process) })
}

/**
 * Runs a command in this process, which saves the start-up time of Node.js. Tests of signals, closed pipes, --help and
 * --version need a separate process: see `run` in ../node/broker-process.ts.
 */
export async function runCommand(
  args: readonly string[],
  input: string | Buffer | Readable = '',
): Promise<CommandResult> {
  const stdin = input instanceof Readable ? input : Readable.from([Buffer.from(input)])
  const streams = { stdin, stdout: new Output(), stderr: new Output() }
  const succeeded = await current.run(streams, () => runProgram(args))
  return { code: succeeded ? 0 : 1, stdout: streams.stdout.text, stderr: streams.stderr.text }
}

/** Splits a command line into its arguments, and removes single quotes as a shell does. */
export const wordsOf = (line: string): string[] =>
  [...line.matchAll(/'(.*?)'|\S+/g)].map(([word, quoted]) => quoted ?? word)
