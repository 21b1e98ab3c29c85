import { useState } from 'preact/hooks'
import type { Groups, Topic } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { link, useAddress } from '../address.ts'
import { fresh, topicPath, useLoad } from '../api.ts'
import { count, size } from '../format.ts'
import { Facts, Heading, Show, Unchecked, useTabs } from '../parts/layout.tsx'
import { sizesOf } from '../parts/sizes.ts'
import { HealthStatus, healthRank } from '../parts/status.tsx'
import { Produce } from '../records/produce.tsx'
import { Records } from '../records/records.tsx'
import { useSubjectLinks } from '../records/subjects.tsx'
import { TopicClients } from './clients.tsx'
import { GroupTable } from './groups.tsx'
import { TopicConfigs } from './topic-configs.tsx'
import { leaderBytes, Partitions } from './topic-partitions.tsx'

export function TopicPage() {
  const { name = '' } = useAddress().query
  const loaded = useLoad<Topic>(topicPath(name))
  const [tab, tabs] = useTabs(['Records', 'Partitions', 'Groups', 'Clients', 'Configuration'], {
    q: undefined,
    sort: undefined,
  })
  const [round, setRound] = useState(0)
  const searchAgain = () => setRound((last) => last + 1)
  return (
    <>
      <Heading title={name} parent={['Topics', link('topics')]}>
        {loaded.data?.isInternal === false && <Produce topic={loaded.data} onDone={searchAgain} />}
      </Heading>
      <Show loaded={loaded}>
        {(topic) => (
          <>
            <TopicFacts {...topic} />
            {tabs}
            {tab === 'Records' && <Records key={topic.id} topic={topic} round={round} searchAgain={searchAgain} />}
            {tab === 'Partitions' && (
              <Partitions topic={topic} atMs={loaded.atMs} isCurrent={fresh(loaded) !== undefined} />
            )}
            {tab === 'Groups' && <TopicGroups topic={name} />}
            {tab === 'Clients' && <TopicClients topic={name} />}
            {tab === 'Configuration' && <TopicConfigs {...topic} />}
          </>
        )}
      </Show>
    </>
  )
}

function TopicFacts({ name, partitions }: Topic) {
  const schemas = useSubjectLinks(name)
  const [worst = 'healthy'] = partitions
    .map(({ health }) => health)
    .sort((one, other) => healthRank(one) - healthRank(other))
  const records = partitions.map(({ logStart, highWatermark }) =>
    logStart === null || highWatermark === null ? null : highWatermark - logStart,
  )
  return (
    <Facts
      facts={{
        Offsets: count(sum(records)),
        ...Object.fromEntries(
          sizesOf(partitions, leaderBytes).map(([label, bytes]) => [label, size(sum(partitions.map(bytes)))]),
        ),
        Partitions: count(partitions.length),
        Replication: partitions[0]?.replicas.length,
        Replicas: <HealthStatus health={worst} />,
        ...(schemas && { Schemas: schemas }),
      }}
    />
  )
}

const TopicGroups = ({ topic }: { topic: string }) => (
  <Show loaded={useLoad<Groups>('groups')}>
    {({ groups, problems }) => (
      <>
        <Unchecked unchecked={problems} />
        <GroupTable
          groups={groups.filter(({ topics }) => topics.includes(topic))}
          empty={problems.length === 0 && 'No group reads this topic.'}
        />
      </>
    )}
  </Show>
)
