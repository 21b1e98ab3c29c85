import type { Clients, Requests } from '../../answers.ts'
import { clientLink, link, useAddress, withQuery } from '../address.ts'
import { useLoad } from '../api.ts'
import { clockTime, count, size, time } from '../format.ts'
import { Heading, Section, Show, Unchecked, useFilter } from '../parts/layout.tsx'
import { named, Status } from '../parts/status.tsx'
import { type Column, numbers, Table } from '../parts/table.tsx'

const errorColumn = <Row extends { errors: number }>(): Column<Row> => ({
  ...numbers<Row>('Errors', ({ errors }) => errors),
  cell: ({ errors }) => (errors === 0 ? 0 : <Status tone="warn">{count(errors)}</Status>),
})

const COLUMNS: readonly Column<Clients['clients'][number]>[] = [
  {
    name: 'Client id',
    style: 'name',
    cell: ({ clientId }) => <a href={clientLink(clientId)}>{named(clientId)}</a>,
    sortBy: ({ clientId }) => clientId,
  },
  {
    name: 'Software',
    style: 'fill',
    cell: ({ software }) => software.join(', ') || <span class="muted">not sent</span>,
  },
  { name: 'From', style: 'name minor muted', cell: ({ hosts }) => hosts.join(', ') },
  { name: 'User', style: 'name minor muted', cell: ({ users }) => users.join(', ') },
  {
    name: 'Connections',
    style: 'minor',
    cell: ({ connections, lastMs }) => (
      <Status tone={connections > 0 ? 'good' : 'idle'}>{connections || `left ${clockTime(lastMs)}`}</Status>
    ),
    sortBy: ({ connections }) => connections,
  },
  numbers('Requests', ({ requests }) => requests, { style: 'minor' }),
  errorColumn(),
]

export function ClientsPage() {
  const [matches, filter] = useFilter('Filter clients')
  return (
    <>
      <Heading title="Clients" />
      <div class="toolbar">{filter}</div>
      <Show loaded={useLoad<Clients>('clients')}>
        {({ clients, unchecked }) => (
          <>
            <Table
              label="Clients"
              columns={COLUMNS}
              rows={clients.filter(({ clientId, software }) => matches(clientId, ...software))}
              keyOf={({ clientId }) => clientId}
              empty={
                clients.length > 0
                  ? 'No client matches the filter.'
                  : unchecked.join(' ') || 'No client has connected yet.'
              }
            />
            {clients.length > 0 && <Unchecked unchecked={unchecked} />}
          </>
        )}
      </Show>
    </>
  )
}

const request = ({ api, version }: { api: string; version: number }) => (
  <>
    {api} <span class="muted">v{version}</span>
  </>
)

export function ClientPage() {
  const { id = '' } = useAddress().query
  return (
    <>
      <Heading title={named(id)} parent={['Clients', link('clients')]} />
      <Show loaded={useLoad<Requests>(withQuery('requests', { clientId: id }))}>
        {({ apis, failures, unchecked }) => (
          <>
            <Section title="Requests">
              <Table<Requests['apis'][number]>
                label="Requests"
                rows={apis}
                keyOf={({ api, version }) => `${api} ${version}`}
                empty="The running brokers have seen no request of this client."
                columns={[
                  { name: 'Request', style: 'fill', cell: request, sortBy: ({ api }) => api },
                  { name: 'Last', style: 'minor muted', cell: ({ lastMs }) => clockTime(lastMs) },
                  numbers('Size', ({ bytes }) => bytes, { format: size, style: 'minor' }),
                  numbers('Count', (api) => api.count),
                  errorColumn(),
                ]}
              />
            </Section>
            <Section title="Last errors">
              <Table<Requests['failures'][number]>
                label="Last errors"
                rows={failures}
                keyOf={(failure) => failures.indexOf(failure)}
                empty="No request has failed."
                columns={[
                  { name: 'Time', style: 'muted minor', cell: ({ atMs }) => time(atMs) },
                  { name: 'Request', cell: request },
                  { name: 'Error', style: 'fill mono', cell: ({ error }) => error },
                  { name: 'Node', style: 'number minor', cell: ({ nodeId }) => nodeId },
                ]}
              />
            </Section>
            <Unchecked unchecked={unchecked} />
          </>
        )}
      </Show>
    </>
  )
}
