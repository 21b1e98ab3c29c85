import { useState } from 'preact/hooks'
import type { Group, Reset } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { call, useLoad } from '../api.ts'
import { count, counted } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Input, Select, type Values } from '../parts/fields.tsx'
import { Notice, Show } from '../parts/layout.tsx'
import { Table } from '../parts/table.tsx'

const ALL = 'All partitions'
const TARGETS = { earliest: 'Earliest', latest: 'Latest', time: 'A time', offset: 'An offset', shift: 'Shift by' }

export function ResetOffsets({ group }: { group: Group }) {
  const run = async ({ previewed }: Values) => {
    if (previewed === undefined) throw new Error('There is no preview yet: choose where the group continues.')
    const changes: Reset['changes'] = JSON.parse(previewed)
    await call('POST', 'group/offsets', { id: group.id, offsets: changes })
    return `Reset the offsets of ${counted(changes.length, 'partition')}.`
  }
  return (
    <Action
      label="Reset offsets"
      title={`Reset the offsets of ${group.id}`}
      confirm="Reset"
      style="primary"
      isWide
      isBlocked={group.members.length > 0}
      run={run}
    >
      <Preview {...group} />
    </Action>
  )
}

/**
 * Shows a preview of an offset reset. The form submits the previewed offsets, so that exactly what was shown is
 * committed.
 */
function Preview({ id, members, partitions }: Group) {
  const names = [...new Set(partitions.map((one) => one.topic))]
  const [topic, setTopic] = useState(names.length === 1 ? names[0]! : '')
  const [partition, setPartition] = useState('')
  const [to, setTarget] = useState('earliest')
  const [typed, setTyped] = useState('')
  const needsValue = to !== 'earliest' && to !== 'latest'
  const value = typed === '' ? undefined : to === 'time' ? new Date(typed).getTime() : typed
  const path = withQuery('group/reset-preview', {
    id,
    topic: topic || undefined,
    partition: partition || undefined,
    to,
    value,
  })
  const preview = useLoad<Reset>(needsValue && value === undefined ? null : path, { once: true })
  const topics = Object.fromEntries([['', 'All topics'], ...names.map((name) => [name, name])])
  const indexes = partitions.flatMap((one) => (one.topic === topic ? String(one.partition) : []))
  const chooseTopic = (name: string) => {
    setTopic(name)
    setPartition('')
  }
  const choose = (target: string) => {
    setTarget(target)
    setTyped('')
  }
  return (
    <>
      {members.length > 0 && <Notice>The group has members. Stop its consumers before you reset its offsets.</Notice>}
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
        {needsValue && (
          <Input
            key={to}
            label={to === 'time' ? 'Local time' : to === 'shift' ? 'Offsets; negative goes back' : 'Offset'}
            name="value"
            type={to === 'time' ? 'datetime-local' : 'number'}
            required
            onChange={setTyped}
          />
        )}
      </div>
      {(!needsValue || value !== undefined) && <Show loaded={preview}>{(reset) => <Changes {...reset} />}</Show>}
    </>
  )
}

function effect({ current, offset }: Reset['changes'][number]): string {
  if (current === null) return 'begins here'
  if (current === offset) return 'no change'
  return offset < current ? `reads ${count(current - offset)} again` : `skips ${count(offset - current)}`
}

const Changes = ({ changes, notes }: Reset) => (
  <>
    <input type="hidden" name="previewed" value={JSON.stringify(changes)} />
    <Table
      label="Preview"
      rows={changes}
      keyOf={({ topic, partition }) => `${topic} ${partition}`}
      empty="The group has no offsets to reset."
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
