import { performance } from 'node:perf_hooks'

/** The least time that `lull` takes. */
export const SAMPLE_MS = 250
/** An event loop that works for this share of the time is busy. */
const BUSY_SHARE = 0.2
const MAX_WAIT_MS = 10_000

type Sample = () => Promise<{ readonly workMs: number; readonly totalMs: number }>

/** On a loaded machine the loop also counts as active while it waits for a core, so its CPU time is the limit. */
async function sampleLoop(): ReturnType<Sample> {
  const [loop, cpu] = [performance.eventLoopUtilization(), process.cpuUsage()]
  await new Promise((resolve) => setTimeout(resolve, SAMPLE_MS).unref())
  const { idle, active } = performance.eventLoopUtilization(loop)
  const { user, system } = process.cpuUsage(cpu)
  return { workMs: Math.min(active, (user + system) / 1000), totalMs: idle + active }
}

/** Resolves when clients leave the event loop mostly idle, or have kept it busy for 10 seconds. */
export async function lull(sample: Sample = sampleLoop): Promise<void> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS;) {
    const { workMs, totalMs } = await sample()
    if (workMs <= BUSY_SHARE * totalMs) return
    waitedMs += totalMs
  }
}
