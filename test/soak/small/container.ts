import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Cgroup, memoryCgroup, readOrNothing } from '../../../src/base/system/cgroup.ts'
import type { Checks } from '../outcome.ts'
import { until } from '../waiting.ts'

const MIB = 1024 * 1024
let made = 0

const FILES = {
  1: { limit: 'memory.limit_in_bytes', swap: 'memory.swappiness', events: 'memory.oom_control', used: 'total_rss' },
  2: { limit: 'memory.max', swap: 'memory.swap.max', events: 'memory.events', used: 'anon' },
}

/** In v2, a cgroup that has processes cannot limit its children. So the nearest ancestor that does is the parent. */
function parentIn({ version, dirs }: Cgroup): string {
  const limitsChildren = (dir: string): boolean => readOrNothing(join(dir, 'cgroup.subtree_control')).includes('memory')
  const parent = version === 1 ? dirs[0] : dirs.find(limitsChildren)
  if (parent === undefined) throw new Error('no cgroup gives its children the memory controller')
  return parent
}

/** A cgroup of v1 or v2 with a memory limit and no swap. */
export class Container {
  readonly mib: number
  readonly #cgroup = memoryCgroup()!
  readonly #files = FILES[this.#cgroup.version]
  readonly #limited: string
  readonly #inner: string
  readonly #sampler: NodeJS.Timeout
  #peakBytes = 0
  #kernelBytes = 0

  /** @param isInherited puts the limit on the parent of the processes' cgroup, as a slice of systemd does */
  constructor(mib: number, isInherited = false) {
    this.mib = mib
    this.#limited = join(parentIn(this.#cgroup), `odradek-soak-${process.pid}-${made++}`)
    this.#inner = isInherited ? join(this.#limited, 'inner') : this.#limited
    mkdirSync(this.#limited)
    const swap = join(this.#limited, this.#files.swap)
    if (existsSync(swap)) writeFileSync(swap, '0')
    writeFileSync(join(this.#limited, this.#files.limit), String(mib * MIB))
    if (isInherited) mkdirSync(this.#inner)
    this.#sampler = setInterval(() => this.#sample(), 25)
  }

  static async canBeMade(): Promise<boolean> {
    try {
      if (memoryCgroup() === undefined) return false
      await new Container(128).remove()
      return true
    } catch {
      return false
    }
  }

  /** Runs the rest of a command line inside. */
  get prefix(): string[] {
    return ['sh', '-c', 'echo $$ >"$0" && exec "$@"', join(this.#inner, 'cgroup.procs')]
  }

  /** Checks that the kernel has killed nothing, and returns the peak in MiB since the last call, without the page cache. */
  check(checks: Checks, what: string): number {
    this.#sample()
    // v1 counts a kill only in the cgroup of the process.
    const kills = this.#field(this.#cgroup.version === 1 ? this.#inner : this.#limited, this.#files.events, 'oom_kill')
    const peakMib = Math.round(this.#peakBytes / MIB)
    const peak = `${peakMib} of ${this.mib} MiB, ${Math.round(this.#kernelBytes / MIB)} more in the kernel`
    checks.check(`${what}: a peak of ${peak}, and no kill by the kernel`, kills === 0, () => `${kills} kills`)
    this.#peakBytes = 0
    this.#kernelBytes = 0
    return peakMib
  }

  /** Waits for the processes inside, which the caller has ended. */
  async remove(): Promise<void> {
    clearInterval(this.#sampler)
    for (const dir of [this.#inner, this.#limited].filter((dir) => existsSync(dir))) {
      const tryToRemove = async () => !existsSync(dir) || rmdirSync(dir)
      await until(30_000, `${dir} was not removed`, tryToRemove, () => true)
    }
  }

  #sample(): void {
    this.#peakBytes = Math.max(this.#peakBytes, this.#field(this.#limited, 'memory.stat', this.#files.used))
    const kernelBytes =
      this.#cgroup.version === 1
        ? Number(readOrNothing(join(this.#limited, 'memory.kmem.usage_in_bytes')))
        : this.#field(this.#limited, 'memory.stat', 'kernel')
    this.#kernelBytes = Math.max(this.#kernelBytes, kernelBytes)
  }

  #field(dir: string, file: string, name: string): number {
    return Number(new RegExp(`^${name} (\\d+)`, 'm').exec(readFileSync(join(dir, file), 'utf8'))![1])
  }
}
