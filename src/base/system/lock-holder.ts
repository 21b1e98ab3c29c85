import fs from 'node:fs'
import os from 'node:os'
import { systemRandom } from './random.ts'

/** The content of a lock file, which identifies the process that holds the lock. */
export interface Holder {
  pid: number
  /** The start time of the process, in clock ticks since boot. It is empty if the time is unknown. */
  started: string
  /** Boot id of the kernel, shared by all containers of a machine; empty except on Linux. */
  boot: string
  host: string
  /** The pid namespace of the process. Its pid can be looked up only from within the same namespace. */
  pids: string
  /**
   * A random id that identifies the process. The pid is not enough for that, because in a container it is usually 1.
   */
  id: string
  /**
   * True if the process that wrote this lock file took an operating system lock on the file. False if such locks were
   * not available.
   */
  kernel?: boolean
}

let self: Holder | undefined

export function thisProcess(): Holder {
  self ??= {
    pid: process.pid,
    started: startOf(process.pid),
    boot: procFile('/proc/sys/kernel/random/boot_id').trim(),
    host: os.hostname(),
    pids: namespaceOfPids(),
    id: systemRandom.bytes(16).toString('hex'),
  }
  return self
}

/**
 * Parses a lock file. Returns undefined if the content is invalid or empty. An empty file is normal: Apache Kafka
 * writes nothing into its lock file, and Odradek empties the file at a clean shutdown.
 */
export function parseHolder(content: string): Holder | undefined {
  try {
    // Only the first line is parsed. Anything after it may be left over from longer content that was overwritten.
    const holder = JSON.parse(content.split('\n', 1)[0]!) as Holder | null
    return typeof holder?.pid === 'number' && typeof holder.id === 'string' ? holder : undefined
  } catch {
    return undefined
  }
}

/**
 * Returns whether the process named in a lock file is still running. Returns `unknown` if that process is on another
 * machine or in another container, where it cannot be checked.
 *
 * @param lockIsFree true if this process was able to take the kernel lock on the file
 */
export function stateOf(holder: Holder, file: string, lockIsFree: boolean): 'running' | 'gone' | 'unknown' {
  const self = thisProcess()
  if (holder.id === self.id) return 'running'
  const isHere = holder.boot === self.boot && (self.boot !== '' || holder.host === self.host)
  // After a reboot the boot id differs. So it does for a namesake on another machine, whose lock may not be shared.
  if (lockIsFree && holder.kernel && (isHere || (holder.host === self.host && isOnLocalDisk(file)))) return 'gone'
  // The lock holder's pid is meaningful only on the same machine and in the same pid namespace (`pids`).
  if (isHere && holder.pids === self.pids) {
    if (holder.pid === self.pid || !isAlive(holder.pid) || startOf(holder.pid) !== holder.started) return 'gone'
    // A process with this pid exists. If the lock file records a start time, the check above has confirmed that time,
    // so the process really holds the lock.
    if (holder.started !== '') return 'running'
  }
  // The pid did not show whether the lock's holder is alive. Returning 'unknown' makes the caller watch the lock file,
  // which a live holder touches regularly.
  return 'unknown'
}

/** Linux's numbers for ext2 to ext4, XFS, Btrfs, ZFS, F2FS, bcachefs, overlayfs and tmpfs. */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0xca451a4e, 0x794c7630, 0x01021994]

const isOnLocalDisk = (file: string): boolean =>
  process.platform === 'linux' && LOCAL_FILE_SYSTEMS.includes(fs.statfsSync(file).type >>> 0)

export function describeHolder(holder: Holder): string {
  const self = thisProcess()
  if (holder.id === self.id) return 'this process'
  const isLocal = holder.host === self.host && holder.pids === self.pids
  return isLocal ? `process ${holder.pid}` : `process ${holder.pid} on ${holder.host}`
}

/**
 * Returns the pid of the process that holds an fcntl lock on the file. Apache Kafka brokers take this kind of lock.
 * Works only on Linux, and only for processes in the same pid namespace.
 */
export function fcntlHolder(file: string): number | undefined {
  const { ino } = fs.statSync(file)
  const line = procFile('/proc/locks')
    .split('\n')
    .find((line) => line.includes(' POSIX ') && line.includes(' WRITE ') && line.includes(`:${ino} `))
  const pid = Number(line?.trim().split(/\s+/)[4])
  return pid > 0 ? pid : undefined
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/**
 * Returns the start time of a process, or an empty string for a zombie process. The start time is field 22 of
 * /proc/<pid>/stat. The program name in that file is in parentheses and may contain spaces, so only the text after the
 * last closing parenthesis is split into fields.
 */
function startOf(pid: number): string {
  const stat = procFile(`/proc/${pid}/stat`)
  const [state, ...fields] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return state === 'Z' || state === 'X' ? '' : (fields[18] ?? '')
}

function namespaceOfPids(): string {
  try {
    return fs.readlinkSync('/proc/self/ns/pid')
  } catch {
    return ''
  }
}

function procFile(file: string): string {
  if (process.platform !== 'linux') return ''
  try {
    return fs.readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
