import { randomUUID } from 'node:crypto'
import { type FileHandle, mkdir, open, readdir, readFile, rename, rm, rmdir, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import {
  type ObjectContent,
  type ObjectStore,
  ObjectStoreError,
  STORE_CLOSED,
  type StoredObject,
  type StoreFailure,
} from '../../object-store.ts'
import { onPool } from '../spare-thread.ts'
import { systemTimers } from '../time.ts'
import { Slots } from './slots.ts'

const UNFINISHED = '.uploading'
/** The folder in which each writer of a key has a file of its own. Earlier releases leave it out of their listings too. */
const UPLOADS = `.parts${UNFINISHED}`
/** Another writer removes a folder that is empty for a moment. */
const CREATE_ATTEMPTS = 20
/** An upload whose file has not changed for this long was interrupted. If it does go on, it fails, and is repeated. */
const ABANDONED_MS = 24 * 60 * 60 * 1000
const NOTE_FILE = 'tiered-storage-path'
const STEP_TIMEOUT_MS = 60_000
/** A large upload is synced in pieces, so that no single sync approaches the timeout. */
const SYNC_BYTES = 64 * 1024 * 1024

const FAILURES: Readonly<Record<string, StoreFailure>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  EACCES: 'refused',
  EPERM: 'refused',
  EROFS: 'refused',
  ENOTDIR: 'refused',
}

const codeOf = (error: unknown) => (error as NodeJS.ErrnoException).code

/**
 * Objects as files. The directory may be on a network file system that hangs, so the store does not use `Disk`, whose
 * writes block, and it leaves one of the four threads of Node's pool to the local logs.
 */
export class DirectoryStore implements ObjectStore {
  readonly name: string
  readonly #notes: readonly string[]
  readonly #reads = new Slots(2)
  readonly #changes = new Slots(1)
  readonly #running = new Set<(reason: string) => void>()
  /** Once the directory has been seen, its absence means an unmounted volume, and it is not created again. */
  #hasExisted = false
  #closed = false

  constructor(root: string, noteDirs: readonly string[] = []) {
    this.name = root
    this.#notes = noteDirs.map((dir) => join(dir, NOTE_FILE))
  }

  async put(key: string, content: ObjectContent): Promise<void> {
    const path = join(this.name, key)
    const unfinished = join(path + UPLOADS, randomUUID())
    const change = <T>(work: () => Promise<T>) => this.#step(this.#changes, `write ${path}`, work)
    await change(async () => {
      await this.#ensureRoot()
      await createUpload(unfinished)
    })
    try {
      let unsynced = 0
      let size = 0
      for await (const chunk of content) {
        const isDue = unsynced >= SYNC_BYTES
        await change(() => withFile(unfinished, 'r+', (file) => writeAt(file, size, chunk, isDue)))
        size += chunk.length
        unsynced = isDue ? 0 : unsynced + chunk.length
      }
      await change(async () => {
        await withFile(unfinished, 'r+', (file) => file.datasync())
        await rename(unfinished, path)
        await Promise.allSettled([rmdir(path + UPLOADS).catch(() => removeAbandonedUploads(path))])
        await syncDir(dirname(path))
      })
    } catch (error) {
      await Promise.allSettled([change(() => rm(unfinished, { force: true }).then(() => rmdir(path + UPLOADS)))])
      throw error
    }
  }

  get(key: string, maxBytes: number): Promise<Buffer> {
    return this.#reading(key, async (file) => {
      if ((await file.stat()).size <= maxBytes) return file.readFile()
      throw new ObjectStoreError('damaged', `${join(this.name, key)} has more than ${maxBytes} bytes`)
    })
  }

  read(key: string, position: number, into: Uint8Array): Promise<number> {
    return this.#reading(key, async (file) => {
      let done = 0
      while (done < into.length) {
        const { bytesRead } = await file.read(into, done, into.length - done, position + done)
        if (bytesRead === 0) break
        done += bytesRead
      }
      return done
    })
  }

  async *list(folder: string): AsyncIterable<StoredObject> {
    const dir = join(this.name, folder)
    const look = <T>(work: () => Promise<T>) => this.#step(this.#reads, `list ${dir}`, () => this.#ifExists(work))
    const seen = new Set<string>()
    // A file that vanishes may have a successor. Without a second look, a listing could miss all leases of a running owner.
    for (let hasVanished = true; hasVanished;) {
      hasVanished = false
      for (const name of (await look(() => readdir(dir))) ?? []) {
        if (name.endsWith(UNFINISHED) || seen.has(name)) continue
        seen.add(name)
        const found = await look(() => stat(join(dir, name)))
        if (found === undefined) hasVanished = true
        else if (found.isDirectory()) yield* this.list(`${folder}${name}/`)
        else yield { key: folder + name, bytes: found.size }
      }
    }
  }

  delete(key: string): Promise<void> {
    const path = join(this.name, key)
    return this.#step(this.#changes, `delete ${path}`, async () => {
      await this.#ensureRoot()
      await rm(path + UPLOADS, { force: true, recursive: true, maxRetries: 3 })
      for (const file of [path + UNFINISHED, path]) await rm(file, { force: true })
      // A folder goes with its last object, as in a bucket.
      for (let folder = dirname(key); folder !== '.'; folder = dirname(folder)) {
        const [{ status }] = await Promise.allSettled([rmdir(join(this.name, folder))])
        if (status === 'rejected') break
      }
    })
  }

  close(): void {
    this.#closed = true
    for (const abandon of this.#running) abandon(STORE_CLOSED)
  }

  async #reading<T>(key: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
    const path = join(this.name, key)
    const result = await this.#step(this.#reads, `read ${path}`, () => this.#ifExists(() => withFile(path, 'r', use)))
    if (result === undefined) throw new ObjectStoreError('missing', `${path} does not exist`)
    return result
  }

  async #ifExists<T>(work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
      await this.#ensureRoot()
      return undefined
    }
  }

  async #ensureRoot(): Promise<void> {
    if (!this.#hasExisted) await this.#createUnlessNoted()
    this.#hasExisted = true
    await stat(this.name).catch((error) => {
      if (codeOf(error) !== 'ENOENT') throw error
      throw new ObjectStoreError(
        'unavailable',
        `${this.name} has disappeared: mount its volume, or create it to begin anew`,
      )
    })
  }

  /** Uploads into an empty mount point would be hidden by a late mount. A failed data directory has no note. */
  async #createUnlessNoted(): Promise<void> {
    const notes = await Promise.allSettled(this.#notes.map((file) => readFile(file, 'utf8')))
    if (notes.some((note) => note.status === 'fulfilled' && note.value === this.name) || this.#closed) return
    await makeDirs(this.name)
    await Promise.allSettled(this.#notes.map((file) => writeFile(file, this.name, { flush: true })))
  }

  /** Runs `work` in a slot. A call to the file system cannot be cancelled, so abandoned work keeps its slot. */
  #step<T>(slots: Slots, what: string, work: () => Promise<T>): Promise<T> {
    const failure = (reason: string, cause?: unknown) =>
      new ObjectStoreError(
        this.#closed ? 'closed' : (FAILURES[reason] ?? 'unavailable'),
        `cannot ${what}: ${reason}`,
        cause,
      )
    if (this.#closed) return Promise.reject(failure(STORE_CLOSED))
    return new Promise((resolve, reject) => {
      const forget = () => {
        timer.cancel()
        this.#running.delete(abandon)
      }
      const abandon = (reason: string) => {
        forget()
        withdraw()
        reject(failure(reason))
      }
      const timer = systemTimers.after(STEP_TIMEOUT_MS, () => abandon(`no answer within ${STEP_TIMEOUT_MS} ms`))
      this.#running.add(abandon)
      const withdraw = slots.request(async () => {
        try {
          resolve(await work())
        } catch (error) {
          reject(error instanceof ObjectStoreError ? error : failure(codeOf(error) ?? String(error), error))
        }
        forget()
        slots.release()
      })
    })
  }
}

/** Creates the empty file of an upload. Only the folders above its own must outlast a power failure. */
async function createUpload(file: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await makeDirs(dirname(dirname(file)))
      await mkdir(dirname(file)).catch((error) => {
        if (codeOf(error) !== 'EEXIST') throw error
      })
      return await withFile(file, 'wx', async () => {})
    } catch (error) {
      if (codeOf(error) !== 'ENOENT' || attempt === CREATE_ATTEMPTS) throw error
    }
  }
}

/** Goes by the time of the object that was just written, since a network file system has a clock of its own. */
async function removeAbandonedUploads(path: string): Promise<void> {
  const { mtimeMs: nowMs } = await stat(path)
  for (const name of await readdir(path + UPLOADS)) {
    const file = join(path + UPLOADS, name)
    if (nowMs - (await stat(file)).mtimeMs > ABANDONED_MS) await rm(file)
  }
  await rmdir(path + UPLOADS)
}

async function withFile<T>(path: string, flags: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await open(path, flags)
  try {
    return await onPool(path, () => use(file))
  } finally {
    await file.close()
  }
}

async function writeAt(file: FileHandle, position: number, chunk: Uint8Array, sync: boolean): Promise<void> {
  for (let done = 0; done < chunk.length;)
    done += (await file.write(chunk, done, chunk.length - done, position + done)).bytesWritten
  if (sync) await file.datasync()
}

/** Creates a directory and its missing parents durably. */
async function makeDirs(dir: string, hasParent = dir === dirname(dir)): Promise<void> {
  try {
    await mkdir(dir)
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return
    if (codeOf(error) !== 'ENOENT' || hasParent) throw error
    await makeDirs(dirname(dir))
    return makeDirs(dir, true)
  }
  await syncDir(dirname(dir))
}

/** Windows cannot sync a directory, and some network file systems answer EINVAL. */
async function syncDir(dir: string): Promise<void> {
  if (process.platform === 'win32') return
  await withFile(dir, 'r', (file) => file.sync()).catch((error) => {
    if (codeOf(error) !== 'EINVAL') throw error
  })
}
