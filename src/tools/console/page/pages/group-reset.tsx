import { useEffect, useMemo, useState } from 'preact/hooks'
import type { Group, Reset } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { call, useLoad } from '../api.ts'
import { count, counted, dateTime, parseTime } from '../format.ts'
import { ActionDialog, DialogButton } from '../parts/action.tsx'
import { Input, Select } from '../parts/fields.tsx'
import { Notice, Show } from '../parts/layout.tsx'
import { Table } from '../parts/table.tsx'
import { usePartitionsWith, useTopicNames } from './group-topics.tsx'

const ALL = 'All partitions'
const TIME_HINT = dateTime(Date.now())
const TARGETS = { earliest: 'Earliest', latest: 'Latest', time: 'A time', offset: 'An offset', shift: 'Shift by' }
const INPUTS: Readonly<Record<string, { label: string; type?: 'number'; hint?: string }>> = {
  time: { label: 'Local time', hint: TIME_HINT },
  offset: { label: 'Offset', type: 'number' },
  shift: { label: 'Offsets; negative goes back', type: 'number' },
}

export const ResetOffsets = ({ group }: { group: Group }) => (
  <DialogButton label="Reset offsets" title={`Reset the offsets of ${group.id}`} style="primary">
    <ResetDialog {...group} />
  </DialogButton>
)

/** Members block no change here: a broker in development first removes those whose processes have ended. */
export const MembersNotice = ({ members, action }: Pick<Group, 'members'> & { action: string }) =>
  members.length > 0 ? (
    <Notice>The group has members. Stop its consumers before you {action}, if they still run.</Notice>
  ) : null

/** Commits exactly the offsets of the preview. When the group's commits move, it loads the preview anew. */
function ResetDialog(group: Group) {
  const { id } = group
  const { members, commits } = useLoad<Group>(withQuery('group', { id })).data ?? group
  const { own: names, others } = useTopicNames(group)
  const [topic, setTopic] = useState(names.length === 1 ? names[0]! : '')
  const [partition, setPartition] = useState('')
  const [to, setTarget] = useState('earliest')
  const [typed, setTyped] = useState('')
  const needsValue = to in INPUTS
  // A time such as -2h is read once, or each render would ask for another preview.
  const value = useMemo(() => (to === 'time' ? parseTime(typed) : typed || undefined), [to, typed])
  const path = withQuery('group/reset-preview', {
    id,
    topic: topic || undefined,
    partition: partition || undefined,
    to,
    value,
  })
  const preview = useLoad<Reset>(needsValue && value === undefined ? null : path, { once: true, round: commits })
  const [firstCommits, setFirstCommits] = useState(commits)
  useEffect(() => setFirstCommits(commits), [path])
  const run = async () => {
    const offsets = preview.data!.changes.map(({ topicId, current, ...place }) => ({
      ...place,
      was: { topicId, committed: current },
    }))
    await call('POST', 'group/offsets', { id, offsets })
    return `Reset the offsets of ${counted(offsets.length, 'partition')}.`
  }
  const topics = Object.fromEntries([
    ['', names.length > 0 ? 'All topics of the group' : 'Choose…'],
    ...[...names, ...others].map((name) => [name, name]),
  ])
  const indexes = usePartitionsWith(group, topic).flatMap((one) => (one.topic === topic ? String(one.partition) : []))
  const chooseTopic = (name: string) => {
    setTopic(name)
    setPartition('')
  }
  const choose = (target: string) => {
    setTarget(target)
    setTyped('')
  }
  return (
    <ActionDialog
      title={`Reset the offsets of ${id}`}
      confirm="Reset"
      isWide
      isBlocked={!preview.data?.changes.length}
      run={run}
    >
      <MembersNotice members={members} action="reset its offsets" />
      <div class="row">
        <Select label="Topic" name="topic" options={topics} initial={topic} onChange={chooseTopic} />
        {topic !== '' && (
          <Select
            key={topic}
            label="Partition"
            name="partition"
            options={[ALL, ...indexes]}
            onChange={(chosen) => setPartition(chosen === ALL ? '' : chosen)}
          />
        )}
        <Select label="Continue at" name="to" options={TARGETS} onChange={choose} />
        {needsValue && <Input key={to} {...INPUTS[to]!} name="value" required onChange={setTyped} />}
      </div>
      {typed !== '' && value === undefined && (
        <p class="muted">Write the time as {TIME_HINT}, as the time of today, or as -2h.</p>
      )}
      {commits !== firstCommits && <Notice>The group has committed other offsets, so this preview is new.</Notice>}
      {(!needsValue || value !== undefined) && <Show loaded={preview}>{(reset) => <Changes {...reset} />}</Show>}
    </ActionDialog>
  )
}

function effect({ current, offset }: Reset['changes'][number]): string {
  if (current === null) return 'begins here'
  if (current === offset) return 'no change'
  return offset < current ? `reads ${count(current - offset)} again` : `skips ${count(offset - current)}`
}

const Changes = ({ changes, notes }: Reset) => (
  <>
    <Table
      label="Preview"
      rows={changes}
      keyOf={({ topic, partition }) => `${topic} ${partition}`}
      empty="The group has no offsets to reset. Choose a topic, and where to continue."
      columns={[
        { name: 'Topic', style: 'fill name', cell: ({ topic }) => topic },
        { name: 'Partition', style: 'number', cell: ({ partition }) => partition },
        { name: 'Now', style: 'number', cell: ({ current }) => count(current) },
        { name: 'New', style: 'number', cell: ({ offset }) => count(offset) },
        { name: 'Effect', style: 'minor', cell: effect },
      ]}
    />
    {notes.length > 0 && <p class="note">{notes.slice(0, 3).join(' ')}</p>}
  </>
)
