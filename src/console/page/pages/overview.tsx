import { useState } from 'preact/hooks'
import type { Cluster, Findings, Groups } from '../../answers.ts'
import { clientLink, groupLink, link, topicLink } from '../address.ts'
import { useAbout, useLoad } from '../api.ts'
import { count } from '../format.ts'
import { Facts, Heading, More, Section, Show, Unchecked } from '../parts/layout.tsx'
import { Plot } from '../parts/plot.tsx'
import { named, Status } from '../parts/status.tsx'
import { UnhealthyPartitions } from './cluster.tsx'
import { GroupTable } from './groups.tsx'

const LAGGING_GROUPS = 5
const FIRST_FINDINGS = 10

export function OverviewPage() {
  const cluster = useLoad<Cluster>('cluster?sizes=none')
  const groups = useLoad<Groups>('groups')
  const findings = useLoad<Findings>('findings')
  const all = groups.data?.groups
  const lagging = (all ?? []).filter(({ lag }) => lag).sort((one, other) => other.lag! - one.lag!)
  const lag = all && lagging.reduce((total, group) => total + group.lag!, 0)
  const { bootstrapServers } = useAbout()
  return (
    <>
      <Heading title="Overview">
        <code class="muted">{bootstrapServers.replaceAll(',', ', ')}</code>
      </Heading>
      <Show loaded={cluster}>
        {({ nodes, topics, partitions, written, unhealthy }) => {
          const brokers = nodes.filter(({ isBroker }) => isBroker)
          const live = brokers.filter(({ isLive }) => isLive).length
          return (
            <>
              <Facts
                facts={{
                  Brokers: (
                    <a href={link('cluster')}>
                      <Status tone={live < brokers.length ? 'bad' : 'good'}>{`${live} of ${brokers.length}`}</Status>
                    </a>
                  ),
                  Topics: <a href={link('topics')}>{count(topics)}</a>,
                  Partitions: count(partitions),
                  Groups: <a href={link('groups')}>{count(all?.length ?? null)}</a>,
                }}
              />
              <div class="plots">
                <Plot id="written" label="Records per second" atMs={cluster.atMs} value={written} isRate />
                <Plot id="lag" label="Lag of all groups" atMs={groups.atMs} value={lag} />
              </div>
              {!findings.error?.isOutage && (
                <Section title="Findings">
                  <Show loaded={findings}>{(found) => <FindingList {...found} />}</Show>
                </Section>
              )}
              <UnhealthyPartitions partitions={unhealthy} />
              {lagging.length > 0 && (
                <Section title="Groups with the most lag">
                  <GroupTable groups={lagging.slice(0, LAGGING_GROUPS)} />
                </Section>
              )}
            </>
          )
        }}
      </Show>
    </>
  )
}

function FindingList({ findings, unchecked }: Findings) {
  const [shown, setShown] = useState(FIRST_FINDINGS)
  return (
    <>
      {findings.length === 0 && (
        <p class="card">
          <Status tone="good">No findings</Status>
        </p>
      )}
      {findings
        .slice(0, shown)
        .map(({ kind, severity, summary, evidence, advice, topic, groupId, clientId }, index) => (
          <article key={`${kind} ${index}`} class="card finding">
            <h3>
              <span class={`tag ${severity === 'error' ? 'bad' : 'warn'}`}>{severity}</span> {summary}
            </h3>
            <dl>
              <dt>Evidence</dt>
              <dd>
                {evidence.map((line) => (
                  <p key={line}>{line}</p>
                ))}
              </dd>
              <dt>What to change</dt>
              <dd>{advice}</dd>
              {(topic ?? groupId ?? clientId) !== null && (
                <>
                  <dt>Look at</dt>
                  <dd class="links">
                    {topic !== null && <a href={topicLink(topic)}>Topic {topic}</a>}
                    {groupId !== null && <a href={groupLink(groupId)}>Group {named(groupId)}</a>}
                    {clientId !== null && <a href={clientLink(clientId)}>Client {named(clientId)}</a>}
                  </dd>
                </>
              )}
            </dl>
          </article>
        ))}
      <More shown={shown} total={findings.length} onMore={setShown} />
      <Unchecked unchecked={unchecked} />
    </>
  )
}
