import type { ChaosTimeline } from '../../../controls/chaos-timeline.ts'
import { useAbout, useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { Empty, Heading, Section, Show, Unchecked } from '../parts/layout.tsx'
import { PartitionChart, seconds, TimelineLegend } from '../parts/partition-chart.tsx'
import { Status } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'

type Verdict = NonNullable<ChaosTimeline['verdicts']>[number]
type Failure = ChaosTimeline['failures'][number] & { readonly number: number }

const VERDICT_COLUMNS: readonly Column<Verdict>[] = [
  { name: 'Verdict', cell: ({ kind }) => <Status tone="bad">{kind}</Status> },
  { name: 'At', style: 'number minor', cell: ({ atMs }) => (atMs === null ? '' : seconds(atMs)) },
  {
    name: 'Records and remedy',
    style: 'wrap',
    cell: ({ text, cause, remedy }) => (
      <>
        <p>{text}</p>
        {cause !== null && <p>{cause}</p>}
        <p class="muted">{remedy}</p>
      </>
    ),
  },
]

const FAILURE_COLUMNS: readonly Column<Failure>[] = [
  { name: 'No.', style: 'number', cell: ({ number }) => number },
  { name: 'From', style: 'number', cell: ({ atMs }) => seconds(atMs) },
  { name: 'To', style: 'number minor', cell: ({ endMs }) => (endMs === null ? 'now' : seconds(endMs)) },
  { name: 'Failure', style: 'wrap', cell: ({ text }) => text },
]

const NoRun = () => (
  <Empty>
    This cluster has had no chaos run. Begin one with <code>odradek chaos --console 0 -- COMMAND</code>, or with{' '}
    <code>cluster.chaos()</code> in a test.
  </Empty>
)

export function ChaosPage() {
  const { hasNodeControls } = useAbout()
  const loaded = useLoad<{ run: ChaosTimeline | null }>(hasNodeControls ? 'controls/timeline' : null)
  return (
    <>
      <Heading title="Chaos" />
      {hasNodeControls ? <Show loaded={loaded}>{({ run }) => (run ? <Run run={run} /> : <NoRun />)}</Show> : <NoRun />}
    </>
  )
}

function Run({ run }: { run: ChaosTimeline }) {
  const { verdicts, provedNothing, checks, notes, failures, partitions, omittedPartitions } = run
  const outcome = provedNothing ? 'This run is no proof.' : 'No fault of the application was found.'
  return (
    <>
      <Section title="Verdicts">
        <Table
          label="Verdicts"
          columns={VERDICT_COLUMNS}
          rows={verdicts ?? []}
          keyOf={({ text, atMs }) => `${atMs} ${text}`}
          empty={verdicts === null ? 'The run has not been judged yet.' : outcome}
        />
        {checks.map((text) => (
          <p key={text}>{text}</p>
        ))}
        <Unchecked unchecked={notes} />
      </Section>
      <Section title="Partitions">
        {partitions.length === 0 ? (
          <Empty>The application has not used a partition yet.</Empty>
        ) : (
          <TimelineLegend ofChaos />
        )}
        {partitions.map((one) => (
          <PartitionChart key={`${one.topic} ${one.partition}`} period={run} timeline={one} />
        ))}
        {omittedPartitions > 0 && (
          <p class="muted">The time line leaves out {counted(omittedPartitions, 'partition')}.</p>
        )}
      </Section>
      <Section title="Failures">
        <Table
          label="Failures"
          columns={FAILURE_COLUMNS}
          rows={failures.map((failure, index) => ({ ...failure, number: index + 1 }))}
          keyOf={({ number }) => number}
          empty="No failure has begun yet."
        />
      </Section>
    </>
  )
}
