import type { Clients, Requests } from '../../answers.ts'
import { clientLink, link, topicLink, useAddress, withQuery } from '../address.ts'
import { useLoad } from '../api.ts'
import { clockTime, count, size, time } from '../format.ts'
import { Facts, Heading, Section, Show, Unchecked, useFilter } from '../parts/layout.tsx'
import { named, Status } from '../parts/status.tsx'
import { type Column, numbers, Table } from '../parts/table.tsx'

const errorColumn = <Row extends { errors: number }>(): Column<Row> => ({
  ...numbers<Row>('Errors', ({ errors }) => errors),
  cell: ({ errors }) => (errors === 0 ? 0 : <Status tone="warn">{count(errors)}</Status>),
})

type Client = Clients['clients'][number]

/**
 * The maximum number of topics shown in one cell of the table of clients. A client's own page shows all of its topics.
 */
const TOPICS_IN_LIST = 3

function TopicLinks({ topics, most = topics.length }: { topics: readonly string[]; most?: number }) {
  return (
    <>
      {topics.slice(0, most).map((topic, at) => [
        at > 0 && ', ',
        <a key={topic} href={topicLink(topic)}>
          {topic}
        </a>,
      ])}
      {topics.length > most && ` and ${count(topics.length - most)} more`}
    </>
  )
}

const COLUMNS: readonly Column<Client>[] = [
  {
    name: 'Client id',
    style: 'name',
    cell: ({ clientId }) => <a href={clientLink(clientId)}>{named(clientId)}</a>,
    sortBy: ({ clientId }) => clientId,
  },
  { name: 'Writes', style: 'wrap minor', cell: ({ writes }) => <TopicLinks topics={writes} most={TOPICS_IN_LIST} /> },
  { name: 'Reads', style: 'wrap minor', cell: ({ reads }) => <TopicLinks topics={reads} most={TOPICS_IN_LIST} /> },
  { name: 'Software', style: 'name minor extra muted', cell: ({ software }) => software.join(', ') },
  { name: 'From', style: 'name minor extra muted', cell: ({ hosts }) => hosts.join(', ') },
  { name: 'User', style: 'name minor extra muted', cell: ({ users }) => users.join(', ') },
  {
    name: 'Connections',
    cell: ({ connections, lastMs }) => (
      <Status tone={connections > 0 ? 'good' : 'idle'}>{connections || `left ${clockTime(lastMs)}`}</Status>
    ),
    sortBy: ({ connections }) => connections,
  },
  numbers('Requests', ({ requests }) => requests, { style: 'minor' }),
  errorColumn(),
]

function ClientTable({ label, clients, empty }: { label: string; clients: readonly Client[]; empty: string | false }) {
  // The Software column is hidden if no client has reported its library. Some libraries, such as kafkajs, never do.
  const hasSoftware = clients.some(({ software }) => software.length > 0)
  const columns = COLUMNS.filter(({ name }) => name !== 'Software' || hasSoftware)
  return <Table label={label} columns={columns} rows={clients} keyOf={({ clientId }) => clientId} empty={empty} />
}

export function ClientsPage() {
  const [matches, filter] = useFilter('Filter by client or topic')
  return (
    <>
      <Heading title="Clients" />
      <div class="toolbar">{filter}</div>
      <Show loaded={useLoad<Clients>('clients')}>
        {({ clients, unchecked }) => (
          <>
            <Unchecked unchecked={unchecked} />
            <ClientTable
              label="Clients"
              clients={clients.filter(({ clientId, software, writes, reads }) =>
                matches(clientId, ...software, ...writes, ...reads),
              )}
              empty={
                clients.length > 0
                  ? 'No client matches the filter.'
                  : unchecked.length === 0 && 'The running brokers have seen no client.'
              }
            />
          </>
        )}
      </Show>
    </>
  )
}

/** Shows the clients that write to a topic, and the clients that read it. */
export function TopicClients({ topic }: { topic: string }) {
  const section = ({ clients, unchecked }: Clients, title: string, use: 'writes' | 'reads') => (
    <Section title={title}>
      <ClientTable
        label={title}
        clients={clients.filter((client) => client[use].includes(topic))}
        empty={unchecked.length === 0 && `The running brokers have seen no client that ${use} this topic.`}
      />
    </Section>
  )
  return (
    <Show loaded={useLoad<Clients>('clients')}>
      {(all) => (
        <>
          <Unchecked unchecked={all.unchecked} />
          {section(all, 'Producers', 'writes')}
          {section(all, 'Consumers', 'reads')}
        </>
      )}
    </Show>
  )
}

function ClientFacts({ id }: { id: string }) {
  const client = useLoad<Clients>('clients').data?.clients.find(({ clientId }) => clientId === id)
  if (client === undefined) return null
  const { software, hosts, users, writes, reads } = client
  return (
    <Facts
      facts={{
        ...(software.length > 0 && { Software: software.join(', ') }),
        From: hosts.join(', '),
        User: users.join(', '),
        ...(writes.length > 0 && { Writes: <TopicLinks topics={writes} /> }),
        ...(reads.length > 0 && { Reads: <TopicLinks topics={reads} /> }),
      }}
    />
  )
}

const request = ({ api, version }: { api: string; version: number }) => (
  <>
    {api} {version >= 0 && <span class="muted">v{version}</span>}
  </>
)

export function ClientPage() {
  const { id = '' } = useAddress().query
  return (
    <>
      <Heading title={named(id)} parent={['Clients', link('clients')]} />
      <ClientFacts id={id} />
      <Show loaded={useLoad<Requests>(withQuery('requests', { clientId: id }))}>
        {({ apis, failures, unchecked }) => (
          <>
            <Unchecked unchecked={unchecked} />
            <Section title="Requests">
              <Table<Requests['apis'][number]>
                label="Requests"
                rows={apis}
                keyOf={({ api, version }) => `${api} ${version}`}
                empty={unchecked.length === 0 && 'The running brokers have seen no request of this client.'}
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
                empty={
                  unchecked.length === 0
                    ? 'The running brokers have seen no request of this client fail.'
                    : 'Not all brokers have answered.'
                }
                columns={[
                  { name: 'Time', style: 'muted minor', cell: ({ atMs }) => time(atMs) },
                  { name: 'Request', cell: request },
                  {
                    name: 'Topic',
                    style: 'name minor',
                    cell: ({ topic }) => topic !== null && <a href={topicLink(topic)}>{topic}</a>,
                  },
                  {
                    name: 'Error',
                    style: 'wrap',
                    cell: ({ error, message }) => (
                      <>
                        <code>{error}</code> {message}
                      </>
                    ),
                  },
                  { name: 'Node', style: 'number minor', cell: ({ nodeId }) => nodeId },
                ]}
              />
            </Section>
          </>
        )}
      </Show>
    </>
  )
}
