import type { GroupSummary, Groups } from '../../answers.ts'
import { groupLink, useAddress } from '../address.ts'
import { useLoad } from '../api.ts'
import { count, counted } from '../format.ts'
import { Heading, Notice, Show, useFilter } from '../parts/layout.tsx'
import { useEmptyText } from '../parts/state-line.tsx'
import { GroupStatus, named } from '../parts/status.tsx'
import { type Column, numbers, Table } from '../parts/table.tsx'

const COLUMNS: readonly Column<GroupSummary>[] = [
  { name: 'Group', style: 'name', cell: ({ id }) => <a href={groupLink(id)}>{named(id)}</a>, sortBy: ({ id }) => id },
  { name: 'Topics', style: 'fill minor muted', cell: ({ topics }) => topics.join(', ') },
  { name: 'Type', style: 'minor', cell: ({ type }) => type, sortBy: ({ type }) => type },
  { name: 'State', cell: ({ state }) => <GroupStatus state={state} />, sortBy: ({ state }) => state },
  numbers('Members', ({ members }) => members, { style: 'minor' }),
  { ...numbers('Lag', ({ lag }) => lag), cell: ({ lag, isLagMissing }) => (isLagMissing ? 'unknown' : count(lag)) },
]

export const GroupTable = ({ groups, empty }: { groups: readonly GroupSummary[]; empty?: string | false }) => (
  <Table label="Groups" columns={COLUMNS} rows={groups} keyOf={({ id }) => id} empty={empty} />
)

export function GroupsPage() {
  const loaded = useLoad<Groups>('groups')
  const [matches, filter] = useFilter('Filter by group or topic')
  const rows = loaded.data?.groups.filter(({ id, topics }) => matches(id, ...topics)) ?? []
  const none = useEmptyText('groups', 'No consumer has joined a group yet.')
  const empty = useAddress().query.q ? 'No group matches the filter.' : none
  const isComplete = loaded.data?.problems.length === 0
  return (
    <>
      <Heading title="Groups" />
      <div class="toolbar">
        {filter}
        <span class="muted last">
          {loaded.data &&
            (isComplete || rows.length > 0) &&
            `${isComplete ? '' : 'at least '}${counted(rows.length, 'group')}`}
        </span>
      </div>
      <Show loaded={loaded}>
        {({ problems }) => (
          <>
            {problems.length > 0 && <Notice>{problems.join(' ')}</Notice>}
            <GroupTable groups={rows} empty={isComplete && empty} />
          </>
        )}
      </Show>
    </>
  )
}
