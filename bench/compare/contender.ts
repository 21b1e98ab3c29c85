import { setTimeout as sleep } from 'node:timers/promises'
import { cpuSeconds, jitSeconds, residentMiB } from '../child.ts'

/** One side of a benchmark comparison: a running broker or cluster. */
export interface Contender {
  readonly bootstrap: readonly string[]
  readonly tlsBootstrap?: string | undefined
  /** Has a log directory `node-ID` for each node. */
  readonly dir?: string
  /** The process ids of all nodes of this broker or cluster. */
  readonly all: readonly { readonly pid: number }[]
}

/** The results of one measurement, keyed by their unit, such as "MB/s". */
export type Figures = Readonly<Record<string, number>>

/** The share of one core below which the nodes count as quiet. */
const QUIET_SHARE = 0.15
const MAX_SETTLING_MS = 20_000

export type Processes = Pick<Contender, 'all'>

const sum = ({ all }: Processes, figure: (pid: number) => number | null): number =>
  all.reduce((total, { pid }) => total + (figure(pid) ?? Number.NaN), 0)

export const cpuSecondsOf = (contender: Processes): number => sum(contender, cpuSeconds)

export const jitSecondsOf = (contender: Contender): number => sum(contender, jitSeconds)

export const memoryOf = (contender: Contender): Figures => ({ MiB: sum(contender, residentMiB) })

/**
 * Runs `work`, which transfers `bytes` bytes. Returns the transfer rate in MB/s, and the CPU seconds that all nodes
 * together used for each GB.
 */
export async function rated(
  contender: Contender,
  bytes: number,
  work: () => Promise<{ seconds: number }>,
): Promise<Figures> {
  const before = cpuSecondsOf(contender)
  const { seconds } = await work()
  return { 'MB/s': bytes / 1e6 / seconds, 'CPU s/GB': (cpuSecondsOf(contender) - before) / (bytes / 1e9) }
}

/** Repeats `step` for some seconds. Returns its rate, and the CPU time that all nodes together used for one step. */
export async function repeated(
  contender: Contender,
  seconds: number,
  step: () => Promise<unknown>,
): Promise<{ perSecond: number; cpuMs: number }> {
  const [startMs, before] = [performance.now(), cpuSecondsOf(contender)]
  let count = 0
  for (; performance.now() < startMs + seconds * 1000; count++) await step()
  return {
    perSecond: (1000 * count) / (performance.now() - startMs),
    cpuMs: (1000 * (cpuSecondsOf(contender) - before)) / count,
  }
}

/** Waits until the broker has finished its background work, so that this work does not distort the next measurement. */
export async function settle(contender: Processes, quietMs = 100): Promise<void> {
  for (let waitedMs = 0; waitedMs < MAX_SETTLING_MS; waitedMs += quietMs) {
    const before = cpuSecondsOf(contender)
    await sleep(quietMs)
    if (!(cpuSecondsOf(contender) - before > (QUIET_SHARE * quietMs) / 1000)) return
  }
}

/**
 * Measures each contender once in each round, and returns their figures by round. The contenders take turns to go
 * first.
 */
export async function inTurns<T>(
  contenders: readonly T[],
  rounds: number,
  measure: (contender: T) => Promise<Figures>,
): Promise<Figures[][]> {
  const measured: Figures[][] = []
  for (let round = 0; round < rounds; round++) {
    const figures: Figures[] = []
    for (let turn = 0; turn < contenders.length; turn++) {
      const at = (round + turn) % contenders.length
      figures[at] = await measure(contenders[at]!)
    }
    measured.push(figures)
  }
  return measured
}
