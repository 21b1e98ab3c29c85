import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BINARY, residentMiB, runLoad, withBroker } from './child.ts'
import type { LoadOptions } from './load.ts'
import type { Settings } from './main.ts'
import { mediansOf, round } from './numbers.ts'
import { batchOf, createTopic, PRODUCE_VERSION, produceRequest } from './workload.ts'

const TOPIC = 'orders'
const PARTITIONS = 4
const BATCH_BYTES = 64 * 1024
/**
 * The limits that `odradek dump` must meet for the benchmark to pass:
 * - `growth`: the factor by which the running time may grow when there is ten times as much data.
 * - `megabytes`: the peak memory use.
 * - `perKcat`: the running time, divided by the time that kcat takes to read the same topic.
 */
const MAX = { growth: 15, megabytes: 200, perKcat: 1 }
const LOOK_AT_MEMORY_MS = 10

/**
 * Measures how long `odradek dump` takes to copy each of two topics into files, and how long a new broker takes to
 * start from those files. One topic has `megabytes` MB, and the other is a tenth as large. As a baseline, `kcat -C`
 * reads each topic into a file. Exits with 1 if a limit in `MAX` is exceeded.
 */
export async function dump({ megabytes, rounds }: Settings): Promise<object> {
  const small = await measure(megabytes / 10, rounds)
  const large = await measure(megabytes, rounds)
  const [dumpGrowth, loadGrowth] = [large.dumpSeconds / small.dumpSeconds, large.loadSeconds / small.loadSeconds]
  const checks = {
    'the time grows faster than the data': Math.max(dumpGrowth, loadGrowth) > MAX.growth,
    'a dump takes too much memory': Math.max(small.dumpPeakMb, large.dumpPeakMb) > MAX.megabytes,
    'a dump is slower than kcat': Math.max(small.dumpPerKcat, large.dumpPerKcat) > MAX.perKcat,
  }
  const failed = Object.entries(checks).flatMap(([problem, isTrue]) => (isTrue ? problem : []))
  if (failed.length > 0) process.exitCode = 1
  const rounded = (figures: object) =>
    Object.fromEntries(Object.entries(figures).map(([key, value]) => [key, round(value, 2)]))
  return {
    small: rounded(small),
    large: rounded(large),
    ...rounded({ dumpGrowth, loadGrowth }),
    failed: failed.join('; ') || 'nothing',
  }
}

async function measure(megabytes: number, rounds: number) {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-bench-dump-'))
  const output = join(dir, 'output')
  try {
    const rows = await withBroker(async ({ address }) => {
      await fill(address, megabytes)
      const rows = []
      for (let i = 0; i < rounds; i++) {
        rmSync(output, { recursive: true, force: true })
        const file = openSync(output, 'w')
        const kcat = await timed('kcat', ['-C', '-b', address, '-t', TOPIC, '-e', '-q'], file)
        closeSync(file)
        rmSync(output)
        const own = await timed(process.execPath, [BINARY, 'dump', '-b', address, '-o', output, '--no-sync'])
        const dumpPerKcat = own.seconds / kcat.seconds
        rows.push({ dumpSeconds: own.seconds, kcatSeconds: kcat.seconds, dumpPerKcat, dumpPeakMb: own.peakMb })
      }
      return rows
    })
    const load = await withBroker(
      async ({ readyMs, pid }) => ({ loadSeconds: readyMs / 1000, loadedBrokerPeakMb: peakMb(pid) }),
      ['--load', output],
    )
    return { megabytes, ...mediansOf(rows), ...load }
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

async function fill(address: string, megabytes: number): Promise<void> {
  await createTopic(address, TOPIC, PARTITIONS)
  const request = produceRequest(TOPIC, PARTITIONS, batchOf(BATCH_BYTES))
  await runLoad({
    address,
    request: request.toString('base64'),
    requests: Math.ceil((megabytes * 1e6) / request.length),
    warmUpRequests: 1,
    connections: 1,
    inFlight: 4,
    check: { apiKey: 0, version: PRODUCE_VERSION },
  } satisfies LoadOptions)
}

/** Returns the highest resident memory of a running process so far, in MB, or 0 on a system without /proc. */
const peakMb = (pid: number | null): number => ((residentMiB(pid, { peak: true }) ?? 0) * 2 ** 20) / 1e6

/** Runs a program until it exits, and returns its running time and its peak resident memory. */
async function timed(command: string, args: readonly string[], stdout: number | 'ignore' = 'ignore') {
  const from = performance.now()
  const child = spawn(command, args, { stdio: ['ignore', stdout, 'inherit'] })
  const ended = once(child, 'exit').then(([code]) => ({ code, seconds: (performance.now() - from) / 1000 }))
  let peak = 0
  while ((await Promise.race([ended, sleep(LOOK_AT_MEMORY_MS)])) === undefined)
    peak = Math.max(peak, peakMb(child.pid!))
  const { code, seconds } = await ended
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} exited with ${code}`)
  return { seconds, peakMb: peak }
}
