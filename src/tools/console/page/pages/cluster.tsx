import type { Cluster, State } from '../../answers.ts'
import { link, topicLink } from '../address.ts'
import { fresh, useAbout, useLoad } from '../api.ts'
import { clockTime, count, counted, size } from '../format.ts'
import { Facts, Heading, Section, Show, Unchecked } from '../parts/layout.tsx'
import { NodeButtons } from '../parts/node-buttons.tsx'
import { lacksController, useWatched } from '../parts/state-line.tsx'
import { ClusterStatus, HealthStatus, Status } from '../parts/status.tsx'
import { numbers, Table } from '../parts/table.tsx'
import { ClusterDisks } from './cluster-disks.tsx'

type Place = { readonly topic: string; readonly partition: number }

const placeOf = ({ topic, partition }: Place): string => `${topic}-${partition}`

const PARTITION = {
  name: 'Partition',
  style: 'fill name',
  cell: (place: Place) => <a href={topicLink(place.topic, { tab: 'partitions' })}>{placeOf(place)}</a>,
}

type Node = Cluster['nodes'][number]
type Unhealthy = Cluster['unhealthy'][number]

export const isUp = ({ id, isLive }: Node, state: State | undefined): boolean => isLive && !state?.down.includes(id)

export function ClusterPage() {
  const loaded = useLoad<Cluster>('cluster')
  const state = fresh(useWatched().state)
  const { isInBroker, version, registryUrl } = useAbout()
  return (
    <>
      <Heading title="Cluster" />
      <Show loaded={loaded}>
        {(cluster) => {
          const { clusterId, metadataVersion, unhealthy, reassignments } = cluster
          const quorum = lacksController(state) ? null : cluster.quorum
          const controllerId = quorum?.leaderId ?? state?.controllerId ?? null
          const offline = unhealthy.filter(({ health }) => health === 'offline').length
          const current = (figure: number) => count(fresh(loaded) ? figure : null)
          const controller = controllerId === null || !fresh(loaded) ? 'unknown' : `Node ${controllerId}`
          return (
            <>
              <Facts
                facts={{
                  Controller: lacksController(state) ? <Status tone="bad">None</Status> : controller,
                  'Offline partitions': current(offline),
                  'Under-replicated': current(unhealthy.length - offline),
                  ...(isInBroker ? { Version: `Odradek ${version}` } : { 'metadata.version': count(metadataVersion) }),
                  'Cluster id': <code>{clusterId}</code>,
                  ...(registryUrl && { 'Schema registry': <code>{registryUrl}</code> }),
                }}
              />
              <Unchecked unchecked={state?.unchecked ?? []} />
              <Nodes
                nodes={cluster.nodes}
                state={state}
                controllerId={controllerId}
                isCurrent={fresh(loaded) !== undefined}
              />
              <UnhealthyPartitions {...cluster} />
              <ClusterDisks />
              {reassignments.length > 0 && <Reassignments {...cluster} />}
              {quorum ? <Quorum {...quorum} /> : state && lacksController(state) && <LostQuorum {...state} />}
            </>
          )
        }}
      </Show>
      <NodeButtons />
    </>
  )
}

/** Returns a sentence for each node that has replicas out of sync, with the number of those replicas. */
function causesOf({ nodes, unhealthy }: Cluster): string[] {
  return nodes.flatMap(({ id, isLive }) => {
    const lacking = unhealthy.filter(
      ({ replicas, isr, leader }) => replicas.includes(id) && (!isr.includes(id) || (!isLive && leader === null)),
    )
    if (lacking.length === 0) return []
    const internal = lacking.filter(({ isInternal }) => isInternal).length
    const parts = [
      lacking.length > internal && counted(lacking.length - internal, 'partition'),
      internal > 0 && `${counted(internal, 'partition')} of internal topics`,
    ]
    return `Node ${id} is ${isLive ? 'out of sync' : 'down'}, which affects ${parts.filter(Boolean).join(' and ')}.`
  })
}

/**
 * Shows the partitions that have replicas out of sync, and names the nodes that hold those replicas. The list of
 * partitions is collapsed unless a partition is offline or below min.insync.replicas.
 */
export function UnhealthyPartitions(cluster: Cluster) {
  const { unhealthy } = cluster
  if (unhealthy.length === 0) return null
  const isUrgent = unhealthy.some(({ health }) => health !== 'under-replicated')
  return (
    <Section title="Partitions with replicas out of sync">
      <p>
        {causesOf(cluster).join(' ')} {!isUrgent && 'All of these partitions still have a leader.'}
      </p>
      <details key={isUrgent} open={isUrgent}>
        <summary>List of the partitions</summary>
        <Table<Unhealthy>
          label="Partitions with replicas out of sync"
          rows={unhealthy}
          first={8}
          keyOf={placeOf}
          columns={[
            PARTITION,
            { name: 'State', cell: ({ health }) => <HealthStatus health={health} /> },
            { name: 'Leader', style: 'number minor', cell: ({ leader }) => leader ?? 'none' },
            { name: 'Replicas', style: 'minor', cell: ({ replicas }) => replicas.join(', ') },
            { name: 'ISR', cell: ({ isr }) => isr.join(', ') || 'none' },
          ]}
        />
      </details>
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

const NodeStatus = ({ isUp, isSilent }: { isUp: boolean; isSilent: boolean | undefined }) =>
  isSilent ? (
    <ClusterStatus tone="warn">No answer</ClusterStatus>
  ) : (
    <ClusterStatus tone={isUp ? 'good' : 'bad'}>{isUp ? 'Up' : 'Down'}</ClusterStatus>
  )

interface NodesProps {
  readonly nodes: readonly Node[]
  readonly state: State | undefined
  readonly controllerId: number | null
  readonly isCurrent: boolean
}

function Nodes({ nodes, state, controllerId, isCurrent }: NodesProps) {
  const { stalled } = useAbout()
  const statusOf = (node: Node) =>
    isUp(node, state) && (node.id === state?.steppedBack || stalled.includes(node.id)) ? (
      <Status tone="warn">{stalled.includes(node.id) ? 'Stalled' : 'Stepped back'}</Status>
    ) : (
      <NodeStatus isUp={isUp(node, state)} isSilent={state?.silent.includes(node.id)} />
    )
  const rolesOf = ({ id, isBroker }: Node) => [
    isBroker && 'broker',
    id === controllerId ? 'active controller' : (!isBroker || state?.voters.includes(id)) && 'controller',
  ]
  return (
    <Section title="Nodes">
      <Table<Node>
        label="Nodes"
        rows={nodes}
        keyOf={({ id }) => id}
        columns={[
          { name: 'Node', cell: ({ id }) => id },
          { name: 'State', cell: (node) => (isCurrent ? statusOf(node) : 'unknown') },
          { name: 'Address', style: 'mono minor', cell: ({ address }) => address },
          { name: 'Roles', style: 'fill minor', cell: (node) => rolesOf(node).filter(Boolean).join(', ') },
          { name: 'Rack', style: 'minor', cell: ({ rack }) => rack ?? '–' },
          numbers('Leaders', ({ leaders }) => leaders),
          numbers('Replicas', ({ replicas }) => replicas, { style: 'minor' }),
          numbers('Size', ({ bytes }) => bytes, { format: size, style: 'minor' }),
          {
            name: 'Configuration',
            cell: ({ id, isBroker }) => isBroker && <a href={link('broker', { id })}>Broker {id}</a>,
          },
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

/**
 * Shows the voters of a metadata quorum that has no leader. This case needs its own view, because DescribeQuorum does
 * not work without a leader.
 */
const LostQuorum = ({ voters, brokers, down, silent }: State) => (
  <Section title="Metadata quorum">
    <p>
      The quorum has no leader.{' '}
      {voters.length > 0 &&
        `An election needs ${Math.floor(voters.length / 2) + 1} of its ${counted(voters.length, 'voter')}.`}
    </p>
    <Table<number>
      label="Metadata quorum"
      rows={voters}
      keyOf={(id) => id}
      columns={[
        { name: 'Voter', cell: (id) => id },
        {
          name: 'State',
          style: 'fill',
          cell: (id) =>
            brokers.includes(id) || down.includes(id) ? (
              <NodeStatus isUp={!down.includes(id)} isSilent={silent.includes(id)} />
            ) : (
              'unknown'
            ),
        },
      ]}
    />
  </Section>
)
