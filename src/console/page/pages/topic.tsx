import { useState } from 'preact/hooks'
import type { Groups, Topic } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { go, link, useAddress } from '../address.ts'
import { call, topicPath, useLoad } from '../api.ts'
import { count, size } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Facts, Heading, Show, useTabs } from '../parts/layout.tsx'
import { HealthStatus, healthRank } from '../parts/status.tsx'
import { Produce } from '../records/produce.tsx'
import { Records } from '../records/records.tsx'
import { useSubjectLinks } from '../records/subjects.tsx'
import { GroupTable } from './groups.tsx'
import { TopicConfigs } from './topic-configs.tsx'
import { leaderBytes, Partitions } from './topic-partitions.tsx'

export function TopicPage() {
  const { name = '' } = useAddress().query
  const loaded = useLoad<Topic>(topicPath(name))
  const [tab, tabs] = useTabs(['Records', 'Partitions', 'Groups', 'Configuration'], { q: undefined, sort: undefined })
  const [round, setRound] = useState(0)
  const searchAgain = () => setRound((last) => last + 1)
  const empty = async () => {
    await call('DELETE', topicPath(name, '/records'))
    searchAgain()
    return `Topic ${name} is empty.`
  }
  const remove = async () => {
    await call('DELETE', topicPath(name))
    go(link('topics'))
    return `Topic ${name} is deleted.`
  }
  return (
    <>
      <Heading title={name} parent={['Topics', link('topics')]}>
        {loaded.data?.isInternal === false && (
          <>
            <Action label="Empty" title={`Empty ${name}`} confirm="Delete all records" isDestructive run={empty}>
              <p>Deletes all records for good. The topic, its configuration and the offsets of groups stay.</p>
            </Action>
            <Action label="Delete" title={`Delete ${name}`} confirm="Delete the topic" isDestructive run={remove}>
              <p>Deletes the topic with all its records for good.</p>
            </Action>
            <Produce topic={name} onDone={searchAgain} />
          </>
        )}
      </Heading>
      <Show loaded={loaded}>
        {(topic) => (
          <>
            <TopicFacts {...topic} />
            {tabs}
            {tab === 'Records' && <Records topic={name} round={round} searchAgain={searchAgain} />}
            {tab === 'Partitions' && <Partitions topic={topic} atMs={loaded.atMs} />}
            {tab === 'Groups' && <TopicGroups topic={name} />}
            {tab === 'Configuration' && <TopicConfigs topic={name} isEditable={loaded.data?.isInternal === false} />}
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
        Size: size(sum(partitions.map(leaderBytes))),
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
    {({ groups }) => (
      <GroupTable groups={groups.filter(({ topics }) => topics.includes(topic))} empty="No group reads this topic." />
    )}
  </Show>
)
