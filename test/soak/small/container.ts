import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { memoryCgroup } from '../../../src/base/system/cgroup.ts'
import type { Checks } from '../outcome.ts'
import { until } from '../waiting.ts'

const MIB = 1024 * 1024
let made = 0

/** A cgroup of v1 with a memory limit and no swap, below that of this process. */
export class Container {
  readonly mib: number
  readonly #limited: string
  readonly #inner: string
  readonly #sampler: NodeJS.Timeout
  #peakBytes = 0

  /** @param isInherited puts the limit on the parent of the processes' cgroup, as a slice of systemd does */
  constructor(mib: number, isInherited = false) {
    this.mib = mib
    this.#limited = join(memoryCgroup()!.dirs[0]!, `odradek-soak-${process.pid}-${made++}`)
    this.#inner = isInherited ? join(this.#limited, 'inner') : this.#limited
    mkdirSync(this.#limited)
    writeFileSync(join(this.#limited, 'memory.swappiness'), '0')
    writeFileSync(join(this.#limited, 'memory.limit_in_bytes'), String(mib * MIB))
    if (isInherited) mkdirSync(this.#inner)
    this.#sampler = setInterval(() => this.#sample(), 25)
  }

  static async canBeMade(): Promise<boolean> {
    try {
      if (memoryCgroup()?.version !== 1) return false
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

  /** Checks that the kernel has killed nothing, and prints the peak since the last call, without the page cache. */
  check(checks: Checks, what: string): void {
    this.#sample()
    const kills = this.#field(this.#inner, 'memory.oom_control', 'oom_kill')
    const peak = `${Math.round(this.#peakBytes / MIB)} of ${this.mib} MiB`
    checks.check(`${what}: a peak of ${peak}, and no kill by the kernel`, kills === 0, () => `${kills} kills`)
    this.#peakBytes = 0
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
    this.#peakBytes = Math.max(this.#peakBytes, this.#field(this.#limited, 'memory.stat', 'total_rss'))
  }

  #field(dir: string, file: string, name: string): number {
    return Number(new RegExp(`^${name} (\\d+)`, 'm').exec(readFileSync(join(dir, file), 'utf8'))![1])
  }
}
