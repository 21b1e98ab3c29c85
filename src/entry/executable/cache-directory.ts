// Chooses the directory into which the single executable unpacks the program. The program runs from that directory, so
// the directory must be protected against changes by other users.
import * as fs from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { dirname, isAbsolute, join } from 'node:path'

const IS_WINDOWS = process.platform === 'win32'
const CACHE_VARIABLE = IS_WINDOWS ? 'LOCALAPPDATA' : 'XDG_CACHE_HOME'
const STICKY = 0o1000
const GROUP_WRITES = 0o020
const OTHERS_WRITE = 0o002

/**
 * Calls `unpackInto` on one directory after another, and returns the first directory for which the call succeeds. The
 * order is: the user's cache directory, a per-user cache in the system's temporary directory, and finally a new
 * directory that is removed at exit.
 * @param name the name of this build's directory inside a cache
 * @throws if all three directories fail. The message gives the reason for each failure, and tells the user what to do.
 */
export function unpackSomewhere(name: string, unpackInto: (directory: string) => void): string {
  const problems = new Set<string>()
  const candidates = [
    () => privateDirectory(privateDirectory(userCache(), 'odradek'), name),
    () => privateDirectory(privateDirectory(tmpdir(), `odradek.cache-${process.getuid?.() ?? 'user'}`), name),
    directoryUntilExit,
  ]
  for (const candidate of candidates) {
    let directory: string | undefined
    try {
      directory = candidate()
      unpackInto(directory)
      return directory
    } catch (error) {
      problems.add(`\n  ${directory === undefined ? '' : `${directory}: `}${(error as Error).message}`)
    }
  }
  throw new Error(
    `cannot unpack its files:${[...problems].join('')}\n` +
      `Set ${CACHE_VARIABLE} to a directory of your own in which files may be written and executed.`,
  )
}

/** Returns the user's cache directory, after checking that no other user can replace it or a directory above it. */
function userCache(): string {
  const configured = process.env[CACHE_VARIABLE]
  const cache = configured && isAbsolute(configured) ? configured : join(homedir(), '.cache')
  if (!isAbsolute(cache)) throw new Error('this user has no home directory')
  fs.mkdirSync(cache, { recursive: true, mode: 0o700 })
  const real = fs.realpathSync(cache)
  for (let directory = real; directory !== dirname(directory) && !IS_WINDOWS; directory = dirname(directory)) {
    const stats = fs.statSync(directory)
    const isOwnerTrusted = stats.uid === 0 || stats.uid === process.getuid!()
    if (!isOwnerTrusted || (othersMayWrite(stats) && (stats.mode & STICKY) === 0)) throw sharedDirectory(directory)
  }
  return real
}

/**
 * Creates a directory unless it exists. Checks that it is not a symbolic link, and that only this user can change it.
 */
function privateDirectory(parent: string, name: string): string {
  const directory = join(fs.realpathSync(parent), name)
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 })
  const stats = fs.lstatSync(directory)
  // On Windows, the directory's type, owner and permissions are not checked, because a user's cache directory and
  // temporary directory are already private there.
  if (!IS_WINDOWS && (!stats.isDirectory() || stats.uid !== process.getuid!() || othersMayWrite(stats)))
    throw sharedDirectory(directory)
  return directory
}

/**
 * Returns whether anyone but the owner can write to a file. Many systems give each user a private group whose gid
 * equals the uid, so such a group counts as the owner. Root's group is an exception, because it may have other members.
 */
function othersMayWrite({ mode, uid, gid }: fs.Stats): boolean {
  return (mode & OTHERS_WRITE) !== 0 || ((mode & GROUP_WRITES) !== 0 && (gid !== uid || uid === 0))
}

const sharedDirectory = (directory: string) => new Error(`${directory}: another user could change this directory`)

function directoryUntilExit(): string {
  const directory = fs.mkdtempSync(join(fs.realpathSync(tmpdir()), 'odradek.program-'))
  process.on('exit', () => {
    try {
      fs.rmSync(directory, { recursive: true, force: true })
    } catch {
      // Ignore the error: Windows cannot delete a native addon that this process has loaded.
    }
  })
  return directory
}
