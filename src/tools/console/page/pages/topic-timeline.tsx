import { useState } from 'preact/hooks'
import type { PastReplicas, Topic } from '../../answers.ts'
import { topicPath, useLoad } from '../api.ts'
import { Select } from '../parts/fields.tsx'
import { Section } from '../parts/layout.tsx'
import { PartitionChart, TimelineLegend } from '../parts/partition-chart.tsx'
import { extendedHistory, type ReplicaSample } from '../parts/replica-history.ts'

type Partition = Topic['partitions'][number]

const LEAST_SPAN_MS = 30_000
/** Room at the right edge, so that the newest state has a bar. */
const AHEAD_MS = 1500
const PAST_EVERY_MS = 20_000
const MAX_HISTORIES = 100

/** The samples of each partition that was shown. They outlast a broker, and a visit to another page. */
const histories = new Map<string, ReplicaSample[]>()

/** The last minutes of one of the topic's replicated partitions. */
export function TopicTimeline({ topic: { name, partitions }, atMs }: { topic: Topic; atMs: number }) {
  const [chosen, setChosen] = useState<string>()
  const replicated = partitions.filter(({ replicas }) => replicas.length > 1)
  const options = replicated.map(({ partition }) => String(partition))
  const shown = replicated[options.indexOf(chosen ?? '')] ?? replicated[0]
  if (shown === undefined) return null
  const choice = <Select label="Partition" name="partition" options={options} onChange={setChosen} />
  return (
    <Section title="The last minutes" actions={options.length > 1 && choice}>
      <TimelineLegend />
      <Timeline topic={name} partition={shown} atMs={atMs} />
    </Section>
  )
}

function Timeline({ topic, partition, atMs }: { topic: string; partition: Partition; atMs: number }) {
  const path = topicPath(topic, `/past?partition=${partition.partition}`)
  const past = useLoad<PastReplicas>(path, { leastMs: PAST_EVERY_MS })
  const ofBrokers = past.data?.map(({ agoMs, ...sample }) => ({ ...sample, atMs: past.atMs! - agoMs })) ?? []
  const history = extendedHistory(histories.get(path) ?? [], sampleOf(partition, atMs), ofBrokers)
  histories.delete(path)
  histories.set(path, history)
  if (histories.size > MAX_HISTORIES) histories.delete(histories.keys().next().value!)

  const endMs = history.at(-1)!.atMs + AHEAD_MS
  const startMs = Math.min(history[0]!.atMs, endMs - LEAST_SPAN_MS)
  const replicas = partition.replicas.map(({ nodeId }) => nodeId).sort((one, other) => one - other)
  const samples = history.map((sample) => ({
    ...sample,
    atMs: sample.atMs - startMs,
    isr: replicas.filter((id) => sample.isr.includes(id)),
    logEnds: replicas.map((id) => sample.logEnds.find(({ nodeId }) => nodeId === id)?.offset ?? null),
  }))
  return (
    <PartitionChart
      period={{ startMs, durationMs: endMs - startMs, failures: [] }}
      timeline={{ topic, partition: partition.partition, replicas, samples, lost: [] }}
    />
  )
}

const sampleOf = ({ leader, replicas, highWatermark }: Partition, atMs: number): ReplicaSample => ({
  atMs,
  leader,
  isr: replicas.flatMap(({ nodeId, isInSync }) => (isInSync ? nodeId : [])),
  down: replicas.flatMap(({ nodeId, logEnd, bytes }) => (logEnd === null && bytes === null ? nodeId : [])),
  logEnds: replicas.map(({ nodeId, logEnd }) => ({ nodeId, offset: logEnd })),
  highWatermark,
})
