import { LAYOUTS, Nodes } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, total, withNodes } from './outcome.ts'

/**
 * Runs `work` on a new cluster for each entry of `run.layouts`. A layout says whether the controllers run on the
 * brokers' nodes or on separate nodes.
 */
export async function inEachLayout(
  run: SoakRun,
  config: Readonly<Record<string, string>>,
  work: (nodes: Nodes, checks: Checks) => Promise<void>,
): Promise<Outcome> {
  const outcomes: Outcome[] = []
  for (const layout of run.layouts) {
    const start = () => Nodes.start({ random: run.random, roles: LAYOUTS[layout]!, config })
    outcomes.push(await withNodes(run, `three brokers and three controllers, ${layout}`, start, work))
  }
  return total(outcomes)
}
