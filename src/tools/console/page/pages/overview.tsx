import { useState } from 'preact/hooks'
import { listed } from '../../../../base/words.ts'
import type { Cluster, Findings, Groups } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { clientLink, groupLink, link, topicLink } from '../address.ts'
import { fresh, useAbout, useLoad } from '../api.ts'
import { count, counted } from '../format.ts'
import { Facts, Heading, More, Section, Show, Unchecked } from '../parts/layout.tsx'
import { Plot, usePast } from '../parts/plot.tsx'
import { isWell, useWatched } from '../parts/state-line.tsx'
import { ClusterStatus, named, Status } from '../parts/status.tsx'
import { isUp, UnhealthyPartitions } from './cluster.tsx'
import { Connect } from './connect.tsx'
import { GroupTable } from './groups.tsx'
import { LagInTime } from './overview-lag.tsx'

const NAMED_GROUPS = 5
const FIRST_FINDINGS = 10

export function OverviewPage() {
  const cluster = useLoad<Cluster>('cluster?sizes=none')
  const groups = useLoad<Groups>('groups')
  const { state, findings } = useWatched()
  const past = usePast()
  const all = fresh(groups)?.problems.length === 0 ? groups.data!.groups : undefined
  const lagging = (groups.data?.groups ?? []).filter(({ lag }) => lag).sort((one, other) => other.lag! - one.lag!)
  const uncommitted = all?.filter(({ uncommittedTopics }) => uncommittedTopics.length > 0) ?? []
  const isLagKnown = all?.every((group) => !group.isLagMissing || uncommitted.includes(group))
  const lag = isLagKnown ? sum(lagging.map((group) => group.lag)) : groups.data || groups.error ? null : undefined
  // The history of the total lag is plotted only if there is no share group, because the brokers keep no lag history
  // for share groups.
  const pastLag = groups.data?.groups.every(({ type }) => type !== 'share') ? past('lag') : []
  const { bootstrapServers } = useAbout()
  return (
    <>
      <Heading title="Overview">
        <code class="muted">{bootstrapServers.replaceAll(',', ', ')}</code>
        <Connect />
      </Heading>
      <Show loaded={cluster}>
        {(data) => {
          const brokers = data.nodes.filter(({ isBroker }) => isBroker)
          const live = brokers.filter((node) => isUp(node, fresh(state))).length
          return (
            <>
              <Facts
                facts={{
                  Brokers: (
                    <a href={link('cluster')}>
                      <ClusterStatus tone={live < brokers.length ? 'bad' : 'good'}>
                        {`${count(fresh(cluster) ? live : null)} of ${brokers.length}`}
                      </ClusterStatus>
                    </a>
                  ),
                  Topics: <a href={link('topics')}>{count(data.topics)}</a>,
                  Partitions: count(data.partitions),
                  Groups: <a href={link('groups')}>{count(all?.length ?? null)}</a>,
                }}
              />
              <div class="plots">
                <Plot
                  id="written"
                  label="Offsets written per second"
                  atMs={cluster.atMs}
                  value={fresh(cluster)?.written ?? null}
                  past={past('written')}
                  missing="Some partitions do not answer."
                  isRate
                />
                <Plot
                  id="lag"
                  label={uncommitted.length > 0 ? 'Lag of the groups with all commits' : 'Lag of all groups'}
                  atMs={groups.atMs}
                  value={lag}
                  past={pastLag}
                  missing={all ? 'Some partitions do not answer.' : 'Some groups are missing.'}
                />
              </div>
              {lagging.slice(0, NAMED_GROUPS).map((group) => (
                <LagInTime key={group.id} {...group} />
              ))}
              <Uncommitted groups={uncommitted} />
              {!(findings.error?.isOutage && cluster.error) && (
                <Section title="Findings">
                  <Show loaded={findings}>{(found) => <FindingList {...found} isWell={isWell(state)} />}</Show>
                </Section>
              )}
              <Refusals refused={findings.data?.refused ?? []} />
              <UnhealthyPartitions {...data} />
              {lagging.length > 0 && (
                <Section title="Groups with the most lag">
                  <Unchecked unchecked={groups.data!.problems} />
                  <GroupTable groups={lagging.slice(0, NAMED_GROUPS)} />
                </Section>
              )}
            </>
          )
        }}
      </Show>
    </>
  )
}

/** Names the groups whose lag is not in the sum. */
const Uncommitted = ({ groups }: Pick<Groups, 'groups'>) =>
  groups.length === 0 ? null : (
    <p class="notice idle">
      {groups.slice(0, NAMED_GROUPS).map(({ id, uncommittedTopics }) => (
        <span key={id}>
          Group <a href={link('group', { id, tab: 'unconsumed' })}>{named(id)}</a> has no commit for records of{' '}
          {listed(uncommittedTopics)}, so its lag is unknown.{' '}
        </span>
      ))}
      {groups.length > NAMED_GROUPS && `The same holds for ${counted(groups.length - NAMED_GROUPS, 'more group')}.`}
    </p>
  )

const Refusals = ({ refused }: Pick<Findings, 'refused'>) =>
  refused.length === 0 ? null : (
    <Section title="Recent refusals" actions={<a href={link('flow', { kinds: 'refusals' })}>All refusals</a>}>
      <ul class="card journal" aria-label="Recent refusals">
        {refused.map((line) => (
          <li key={line}>
            <Status tone="warn">{line}</Status>
          </li>
        ))}
      </ul>
    </Section>
  )

function FindingList({ findings, unchecked, isWell }: Findings & { isWell: boolean }) {
  const [shown, setShown] = useState(FIRST_FINDINGS)
  const { isReadOnly } = useAbout()
  const isComplete = isWell && unchecked.length === 0
  return (
    <>
      {findings.length === 0 && (
        <p class="card">
          <Status tone={isComplete ? 'good' : 'idle'}>
            {isComplete ? 'No findings' : 'Nothing was found, but not everything has been checked.'}
          </Status>
        </p>
      )}
      {findings
        .slice(0, shown)
        .map(({ kind, severity, summary, evidence, advice, topic, partition, offset, groupId, clientId }, index) => (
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
                    {kind === 'group-stuck' && !isReadOnly && (
                      <a href={link('group', { id: groupId, skip: [topic, partition, offset ?? []].flat().join(':') })}>
                        Skip a record…
                      </a>
                    )}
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
