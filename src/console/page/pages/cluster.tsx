import type { Cluster } from '../../answers.ts'
import { topicLink } from '../address.ts'
import { useLoad } from '../api.ts'
import { clockTime, count, size } from '../format.ts'
import { Facts, Heading, Section, Show } from '../parts/layout.tsx'
import { NodeSwitches } from '../parts/node-switches.tsx'
import { HealthStatus, Status } from '../parts/status.tsx'
import { numbers, Table } from '../parts/table.tsx'

type Place = { readonly topic: string; readonly partition: number }

const placeOf = ({ topic, partition }: Place): string => `${topic}-${partition}`

const PARTITION = {
  name: 'Partition',
  style: 'fill',
  cell: (place: Place) => <a href={topicLink(place.topic, { tab: 'partitions' })}>{placeOf(place)}</a>,
}

export function ClusterPage() {
  return (
    <>
      <Heading title="Cluster">
        <NodeSwitches />
      </Heading>
      <Show loaded={useLoad<Cluster>('cluster')}>
        {(cluster) => {
          const { clusterId, quorum, unhealthy, reassignments } = cluster
          const offline = unhealthy.filter(({ health }) => health === 'offline').length
          return (
            <>
              <Facts
                facts={{
                  Controller: quorum === null ? '–' : `Node ${quorum.leaderId}`,
                  'Offline partitions': count(offline),
                  'Under-replicated': count(unhealthy.length - offline),
                  'Cluster id': <code>{clusterId}</code>,
                }}
              />
              <UnhealthyPartitions partitions={unhealthy} />
              {reassignments.length > 0 && <Reassignments {...cluster} />}
              <Nodes {...cluster} />
              {quorum && <Quorum {...quorum} />}
            </>
          )
        }}
      </Show>
    </>
  )
}

export function UnhealthyPartitions({ partitions }: { partitions: Cluster['unhealthy'] }) {
  if (partitions.length === 0) return null
  return (
    <Section title="Partitions that lack replicas">
      <Table<Cluster['unhealthy'][number]>
        label="Partitions that lack replicas"
        rows={partitions}
        first={8}
        keyOf={placeOf}
        columns={[
          PARTITION,
          { name: 'State', cell: ({ health }) => <HealthStatus health={health} /> },
          { name: 'Leader', style: 'number minor', cell: ({ leader }) => leader ?? 'none' },
          { name: 'Replicas', style: 'minor', cell: ({ replicas }) => replicas.join(', ') },
          { name: 'ISR', cell: ({ isr }) => isr.join(', ') },
        ]}
      />
    </Section>
  )
}

const Reassignments = ({ reassignments }: Cluster) => (
  <Section title="Reassignments">
    <Table<Cluster['reassignments'][number]>
      label="Reassignments"
      rows={reassignments}
      first={8}
      keyOf={placeOf}
      columns={[
        PARTITION,
        { name: 'Adding', cell: ({ adding }) => adding.join(', ') },
        { name: 'Removing', style: 'minor', cell: ({ removing }) => removing.join(', ') },
        {
          name: 'Copied',
          cell: ({ copiedBytes, totalBytes }) => (
            <>
              <progress aria-label="Copied" value={copiedBytes ?? 0} max={totalBytes || 1} /> {size(copiedBytes)} of{' '}
              {size(totalBytes)}
            </>
          ),
        },
      ]}
    />
  </Section>
)

function Nodes({ nodes, quorum }: Cluster) {
  const rolesOf = ({ id, isBroker }: Cluster['nodes'][number]) => {
    const isVoter = quorum?.members.some((member) => member.id === id && member.isVoter)
    return [isBroker && 'broker', isVoter && (id === quorum?.leaderId ? 'active controller' : 'controller')]
  }
  return (
    <Section title="Nodes">
      <Table<Cluster['nodes'][number]>
        label="Nodes"
        rows={nodes}
        keyOf={({ id }) => id}
        columns={[
          { name: 'Node', cell: ({ id }) => id },
          {
            name: 'State',
            cell: ({ isLive }) => <Status tone={isLive ? 'good' : 'bad'}>{isLive ? 'Up' : 'Down'}</Status>,
          },
          { name: 'Address', style: 'mono', cell: ({ address }) => address },
          { name: 'Roles', style: 'fill minor', cell: (node) => rolesOf(node).filter(Boolean).join(', ') },
          { name: 'Rack', style: 'minor', cell: ({ rack }) => rack ?? '–' },
          numbers('Leaders', ({ leaders }) => leaders),
          numbers('Replicas', ({ replicas }) => replicas, { style: 'minor' }),
          numbers('Size', ({ bytes }) => bytes, { format: size, style: 'minor' }),
        ]}
      />
    </Section>
  )
}

const Quorum = ({ leaderId, epoch, highWatermark, members }: NonNullable<Cluster['quorum']>) => (
  <Section
    title="Metadata quorum"
    actions={<span class="muted">{`Epoch ${epoch}, high watermark ${count(highWatermark)}`}</span>}
  >
    <Table<(typeof members)[number]>
      label="Metadata quorum"
      rows={members}
      keyOf={({ id, isVoter }) => `${id} ${isVoter}`}
      columns={[
        { name: 'Node', cell: ({ id }) => id },
        {
          name: 'Role',
          style: 'fill',
          cell: ({ id, isVoter }) => (id === leaderId ? 'leader' : isVoter ? 'voter' : 'observer'),
        },
        { name: 'Last fetch', style: 'minor', cell: ({ lastFetchMs }) => clockTime(lastFetchMs ?? -1) },
        numbers('Log end', ({ logEnd }) => logEnd),
        numbers('Behind', ({ logEnd }) => (logEnd === null ? null : Math.max(0, highWatermark - logEnd))),
      ]}
    />
  </Section>
)
