import { addAbortListener } from 'node:events'
import { access, constants, readFile, stat } from 'node:fs/promises'
import { CommandError } from '../common/command-error.ts'
import { MAX_RECORD_BYTES } from './lines.ts'
import type { InputRecord } from './produce-input.ts'

const refusal = (path: string) => (cause: NodeJS.ErrnoException) => {
  const problem = cause.code === 'ENOENT' ? 'there is no such file' : cause.message
  return Promise.reject(new CommandError(`--file ${path}: ${problem}.`, { cause }))
}

async function checkFile(path: string): Promise<void> {
  const stats = await stat(path)
  if (stats.isDirectory()) throw new Error('it is a directory; name the files in it')
  if (stats.size > MAX_RECORD_BYTES) throw new Error('it is larger than 100 MiB, which no broker accepts')
  await access(path, constants.R_OK)
}

/** A named pipe can keep a read waiting, which the `signal` of `readFile` does not end. */
function readUntil(path: string, stop: AbortSignal): Promise<Buffer | undefined> {
  const { promise: stopped, resolve } = Promise.withResolvers<undefined>()
  const listener = addAbortListener(stop, () => resolve(undefined))
  return Promise.race([readFile(path), stopped]).finally(() => listener[Symbol.dispose]())
}

/** Checks all files before the first is written, and then reads one at a time. */
export async function recordsOfFiles(
  paths: readonly string[],
  options: { readonly key: string | undefined; readonly tombstones: boolean },
): Promise<(stop: AbortSignal) => AsyncIterable<InputRecord[]>> {
  for (const path of paths) await checkFile(path).catch(refusal(path))
  const key = options.key === undefined ? null : Buffer.from(options.key)
  return async function* records(stop) {
    for (const [at, place] of paths.entries()) {
      if (stop.aborted) return
      const bytes = await readUntil(place, stop).catch(refusal(place))
      if (bytes === undefined) return
      const value = bytes.length === 0 && options.tombstones ? null : bytes
      yield [
        {
          topic: undefined,
          partition: undefined,
          timestamp: undefined,
          key,
          value,
          headers: [],
          place,
          number: at + 1,
        },
      ]
    }
  }
}
