import { open, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import { DumpError, MANIFEST_FILE, MAX_MANIFEST_BYTES } from './manifest.ts'
import type { DumpSource } from './source.ts'

const MISSING =
  'the file is missing. A rule in .gitignore or .dockerignore may have left it out; git add -f adds a whole dump'

export async function directorySource(given: string): Promise<DumpSource> {
  const dir = resolve(given)
  const file = join(dir, MANIFEST_FILE)
  if (await isMissing(dir)) throw new DumpError(`The dump ${dir} does not exist.`)
  if (!(await stat(dir)).isDirectory()) throw new DumpError(`${dir} is a file: name the directory of the dump.`)
  if (await isMissing(file))
    throw new DumpError(`${file} is missing: the directory is not a dump, or odradek dump was interrupted.`)
  const realDir = await realpath(dir)
  return {
    name: dir,
    readManifest: async () => {
      if ((await sizeInside(realDir, file)) <= MAX_MANIFEST_BYTES) return readFile(file)
      throw new Error(`a manifest has at most ${MAX_MANIFEST_BYTES / 2 ** 20} MiB`)
    },
    open: async (key) => {
      const size = await sizeInside(realDir, join(dir, key))
      const handle = await open(join(dir, key))
      return {
        size,
        read: async (position, into) => (await handle.read(into, 0, into.length, position)).bytesRead,
        close: () => handle.close(),
      }
    },
    refusal: (key, cause) => refusal(join(dir, key), cause),
  }
}

/** Throws a DumpError if it cannot be told whether the path exists, as in a directory that this user may not enter. */
async function isMissing(path: string): Promise<boolean> {
  try {
    await stat(path)
    return false
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return true
    throw await refusal(path, cause)
  }
}

async function refusal(file: string, cause: unknown): Promise<DumpError> {
  const { code, message } = cause as NodeJS.ErrnoException
  const problem = code === 'ENOENT' ? MISSING : code === 'EACCES' || code === 'EPERM' ? await denial(file) : message
  return new DumpError(`${file} cannot be loaded: ${problem}.`, { cause })
}

/** Names the owner of the file, or of the directory above it that denies the access. */
async function denial(path: string): Promise<string> {
  const user = process.geteuid?.()
  if (user === undefined || path === dirname(path)) return 'permission is denied'
  const found = await stat(path).catch(() => undefined)
  if (found === undefined) return denial(dirname(path))
  return (
    `permission is denied to uid ${user}. The owner of ${path} is uid ${found.uid}, and its mode is ` +
    `${(found.mode & 0o777).toString(8)}: run as the owner, or give access with chown -R or chmod -R`
  )
}

/**
 * Returns the size of a file. Throws if it is not a regular file, or if a symbolic link leads out of the directory
 * `realDir`.
 */
async function sizeInside(realDir: string, file: string): Promise<number> {
  const real = await realpath(file)
  if (!real.startsWith(join(realDir, sep))) throw new Error('a symbolic link leads out of the directory of the dump')
  const found = await stat(real)
  if (!found.isFile()) throw new Error('it is not a regular file')
  return found.size
}
