import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { Violation } from './content.ts'
import type { Nodes } from './nodes.ts'

export interface Outcome {
  readonly passed: number
  readonly failed: number
}

export interface SoakRun {
  readonly seed: number
  readonly random: SeededRandom
  readonly minutes: number
  /**
   * The cluster layouts to test, as keys of LAYOUTS. A layout says which nodes are brokers and which are controllers.
   */
  readonly layouts: readonly string[]
  /** If true, the data directories are kept after the soak test has ended. */
  readonly keep: boolean
}

export const say = (text: string): void => void process.stdout.write(`${text}\n`)

/** Prints and counts the results of checks. */
export class Checks {
  passed = 0
  failed = 0

  check(name: string, holds: boolean, otherwise: () => string = () => ''): void {
    if (holds) this.passed++
    else this.failed++
    const why = holds ? '' : otherwise()
    say(`${holds ? 'ok' : 'NOT OK'} - ${name}${why === '' ? '' : `: ${why}`}`)
  }

  /** Runs one named check and records its result. The function `check` signals a failure by throwing a Violation. */
  async run(name: string, check: () => void | Promise<void>): Promise<void> {
    try {
      await check()
      this.check(name, true)
    } catch (error) {
      if (!(error instanceof Violation)) throw error
      this.check(name, false, () => error.message)
    }
  }
}

/**
 * Starts the nodes, runs `soak` on them, and then terminates them. If `start` or `soak` throws, the exception is
 * recorded as a failed check.
 */
export async function withNodes<Cluster extends Pick<Nodes, 'all' | 'dir' | 'describe' | 'end' | 'remove'>>(
  { keep }: SoakRun,
  name: string,
  start: () => Promise<Cluster>,
  soak: (nodes: Cluster, checks: Checks) => Promise<void>,
): Promise<Outcome> {
  const checks = new Checks()
  say(`# ${name}`)
  let nodes: Cluster | undefined
  try {
    nodes = await start()
    await soak(nodes, checks)
  } catch (error) {
    checks.check(name, false, () => (error instanceof Violation ? error.message : String((error as Error).stack)))
  }
  if (checks.failed > 0 && nodes) say(`${nodes.describe()}\ndata and logs: ${nodes.dir}`)
  for (const { id, log } of nodes?.all ?? []) writeFileSync(join(nodes!.dir, `node-${id}.log`), log)
  nodes?.end()
  if (nodes && checks.failed === 0 && !keep) nodes.remove()
  return checks
}

export function total(outcomes: readonly Outcome[]): Outcome {
  const sum = (key: keyof Outcome) => outcomes.reduce((all, outcome) => all + outcome[key], 0)
  return { passed: sum('passed'), failed: sum('failed') }
}

/** Returns the cases that the command line names, or all. An unknown name ends the process. */
export function chosen(all: readonly string[], named: readonly string[]): readonly string[] {
  const unknown = named.find((name) => !all.includes(name))
  if (unknown === undefined) return named.length > 0 ? named : all
  process.stderr.write(`There is no case ${unknown}. The cases are ${all.join(', ')}.\n`)
  return process.exit(2)
}
