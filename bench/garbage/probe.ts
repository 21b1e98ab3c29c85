// Preloaded into each node of the bench. Each SIGUSR2 begins or ends a measurement, and prints a line of JSON.
import { type HeapProfiler, Session } from 'node:inspector'
import { GCProfiler, getHeapStatistics } from 'node:v8'

export interface Counts {
  readonly allocatedBytes: number
  readonly promotedBytes: number
  readonly fullCollections: number
  readonly cpuMicros: number
  readonly residentBytes: number
}

type Heap = ReturnType<GCProfiler['stop']>['statistics'][number]['beforeGC']

const oldBytesOf = ({ heapSpaceStatistics }: Heap): number =>
  heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')!.spaceUsedSize

function beginCount(): () => Counts {
  const [profiler, usedBytes, cpu] = [new GCProfiler(), getHeapStatistics().used_heap_size, process.cpuUsage()]
  profiler.start()
  return () => {
    const { user, system } = process.cpuUsage(cpu)
    const counts = {
      allocatedBytes: getHeapStatistics().used_heap_size - usedBytes,
      promotedBytes: 0,
      fullCollections: 0,
      cpuMicros: user + system,
      residentBytes: process.memoryUsage.rss(),
    }
    for (const { gcType, beforeGC, afterGC } of profiler.stop().statistics) {
      counts.allocatedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
      if (gcType === 'MarkSweepCompact') counts.fullCollections++
      if (gcType === 'Scavenge') counts.promotedBytes += Math.max(0, oldBytesOf(afterGC) - oldBytesOf(beforeGC))
    }
    return counts
  }
}

/** The result has the bytes that each function allocates, with what V8 has inlined and the built-ins that it calls. */
function beginProfile(): () => [name: string, bytes: number][] {
  const session = new Session()
  session.connect()
  const sampling = {
    samplingInterval: 8192,
    includeObjectsCollectedByMajorGC: true,
    includeObjectsCollectedByMinorGC: true,
  }
  session.post('HeapProfiler.startSampling', sampling)
  return () => {
    const found: [string, number][] = []
    const visit = ({ callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode, caller: string): void => {
      const { functionName, url, lineNumber } = callFrame
      const name = url === '' ? caller : `${functionName} ${url.split('/').at(-1)}:${lineNumber + 1}`
      if (selfSize > 0) found.push([name, selfSize])
      for (const child of children) visit(child, name)
    }
    session.post('HeapProfiler.stopSampling', (_, { profile }) => visit(profile.head, 'Node'))
    return found
  }
}

function* measurements(): Generator<unknown> {
  for (const begin of [beginCount, beginProfile]) {
    const end = begin()
    yield null
    yield end()
  }
}

const steps = measurements()
process.on('SIGUSR2', () => process.stdout.write(`probe ${JSON.stringify(steps.next().value)}\n`))
