import { chosen, type Outcome, type SoakRun, say, total } from '../outcome.ts'
import { closeAfterSending } from './close.ts'
import { killLeaders } from './kills.ts'
import { inLimitedMemory } from './memory.ts'

/** Runs real nodes whose codec threads are busy. */
export async function threadsSoak(run: SoakRun, kills: number, named: readonly string[]): Promise<Outcome> {
  const cases: Record<string, () => Promise<Outcome>> = {
    kills: () => killLeaders(run, kills),
    close: () => closeAfterSending(run),
    memory: inLimitedMemory,
  }
  say(`Node ${process.versions.node}`)
  const outcomes: Outcome[] = []
  for (const name of chosen(Object.keys(cases), named)) outcomes.push(await cases[name]!())
  return total(outcomes)
}
