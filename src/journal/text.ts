import type { OfPartition } from '../../protocol/journal.ts'
import { LOGIN, LOGIN_ERROR } from '../../protocol/observations.ts'
import { clusterCommands } from '../base/advice.ts'
import { count, listed, offsetRange } from '../base/words.ts'
import { clientText } from '../clients/identity.ts'
import { explainDenial } from './denial-text.ts'
import type { ClusterEvent, EventKind } from './events.ts'

const nameOf = ({ topic, partition }: OfPartition): string => `${topic}-${partition}`

const clientOf = ({ clientId }: { clientId: string }): string => clientId || clientText('')

export function readerOf(event: ClusterEvent<'began' | 'received' | 'repeated'>): string {
  const { groupIds } = event
  if (groupIds.length === 0) return clientText(event.clientId)
  const groups = groupIds.length === 1 ? groupIds[0]! : `one of ${listed(groupIds)}`
  return event.isPresumed ? `${clientText(event.clientId)}, perhaps for ${groups},` : groups
}

function partitionsText({ assignment, omitted }: ClusterEvent<'assigned'>): string {
  const names = assignment.flatMap(({ topic, partitions }) => partitions.map((index) => `${topic}-${index}`))
  if (names.length === 0) return 'no partition'
  if (omitted !== undefined) return count(names.length + omitted, 'partition')
  return names.length === 2 ? names.join(' and ') : listed(names)
}

/** Says what a member's subscription could not give it. */
function shortageText({ assignment, subscription }: ClusterEvent<'assigned'>): string {
  if (subscription === undefined) return ''
  const { topics, members } = subscription
  if (topics.length === 0) return '. It subscribes to no topic'
  const missing = topics.filter(({ partitions }) => partitions === 0).map(({ topic }) => topic)
  if (missing.length > 0)
    return `. It subscribes to ${listed(missing)}, which ${missing.length > 1 ? 'do' : 'does'} not exist`
  const all = topics.reduce((sum, { partitions }) => sum + partitions, 0)
  if (assignment.length > 0 || members <= all) return ''
  return `. The group has ${members} members for ${count(all, 'partition')} of ${listed(topics.map(({ topic }) => topic))}`
}

function beganText(event: ClusterEvent<'began'>): string {
  const { reason, offset, was, commit, isEnd, logStart } = event
  const began = `${readerOf(event)} began ${nameOf(event)} at ${offset}`
  const since = commit === undefined ? '' : ', since it has no commit'
  const instead = commit === undefined || commit < 0 ? '' : `, not at its commit ${commit}`
  const edge = offset === logStart ? ', the start' : isEnd ? ', the end' : ''
  const text = {
    commit: `${began}, its commit${isEnd && offset > logStart ? ', which is the end' : ''}`,
    start: `${began}, the start${since}`,
    end: `${began}, the end${since}`,
    'out of range': `${began}${edge}, since the log does not have its commit ${commit}`,
    seek:
      was === undefined
        ? began + edge + instead
        : `${readerOf(event)} moved in ${nameOf(event)} from ${was} to ${offset}`,
    continued: `${readerOf(event)} continued ${nameOf(event)} at ${offset}, on a new connection to broker ${event.nodeId}`,
    'deleted topic': `${began}, its position in the deleted topic of that name`,
  }[reason]
  return text + lossText(event)
}

function lossText({ skipped, abandoned }: ClusterEvent<'began'>): string {
  const losses = [
    skipped && offsetRange(skipped.start, skipped.end),
    abandoned && `${offsetRange(abandoned.start, abandoned.end)} again, which it has received and not committed`,
  ].filter(Boolean)
  return losses.length > 0 ? `. It will not get ${losses.join(', nor ')}` : ''
}

function departedText(event: ClusterEvent<'departed'>): string {
  const { groupId, how, reason, uncommitted } = event
  const went = how === 'expelled' ? 'was removed from the group' : how
  const ranges = uncommitted.map((one) => `${offsetRange(one.start, one.end)} of ${nameOf(one)}`)
  const rest = ranges.length > 0 ? `, with ${listed(ranges)} not committed` : ''
  return `${groupId}: ${clientText(event.clientId)} ${went}${rest}${reason ? `: ${reason}` : ''}`
}

function refusedText(event: ClusterEvent<'refused'>): string {
  const { api, error, topic, groupId, transactionalId, message, denial, count: times } = event
  const subject = topic ?? (groupId && `group ${groupId}`) ?? (transactionalId && `transaction ${transactionalId}`)
  if (api === LOGIN && error === LOGIN_ERROR.OTHER)
    return `the broker closed a connection from ${event.host}: ${message}`
  const often = times > 1 ? `, ${count(times, 'time')}` : ''
  const reason = denial ? explainDenial(denial, clusterCommands()) : message
  return `${clientOf(event)} got ${error} for ${api}${subject ? ` of ${subject}` : ''}${often}${reason ? `: ${reason}` : ''}`
}

function replicasText(event: ClusterEvent<'replicas'>): string {
  const { leader, formerLeader, isr } = event
  if (leader < 0) return `${nameOf(event)} has no leader`
  if (leader === formerLeader) return `the ISR of ${nameOf(event)} is now ${isr.join(', ')}`
  return `broker ${leader} leads ${nameOf(event)}${formerLeader < 0 ? '' : ` in place of broker ${formerLeader}`}, with the ISR ${isr.join(', ')}`
}

const TEXTS: { readonly [Kind in EventKind]: (event: ClusterEvent<Kind>) => string } = {
  connected: (event) =>
    event.open > event.count
      ? `${clientOf(event)} opened ${event.count === 1 ? 'another connection' : `${event.count} more connections`}`
      : `${clientOf(event)} connected from ${event.host}`,
  disconnected: (event) =>
    `${clientOf(event)} ${event.open === 0 ? 'disconnected' : `closed ${event.count} of its ${event.count + event.open} connections`}` +
    (event.wasUsed ? '' : `, without having written or read${event.open === 0 ? '' : ' there'}`),
  wrote: (event) =>
    `${clientOf(event)} ${event.isDuplicate ? 'repeated' : 'wrote'} ${count(event.end - event.start, 'record')} to ${nameOf(event)}, ` +
    offsetRange(event.start, event.end) +
    (event.transactionalId === undefined ? '' : `, in transaction ${event.transactionalId}`) +
    (event.isDuplicate ? ', which the log had already' : '') +
    (event.isNewConnection ? ', on a new connection' : ''),
  refused: refusedText,
  'topic-created': ({ topic, partitions, clientId }) =>
    `topic ${topic} was created with ${count(partitions, 'partition')}` +
    (clientId === undefined ? '' : `, because ${clientOf({ clientId })} asked for it`),
  'topic-grown': ({ topic, partitions }) => `topic ${topic} now has ${count(partitions, 'partition')}`,
  'topic-deleted': ({ topic }) => `topic ${topic} was deleted`,
  removed: (event) => `retention or DeleteRecords removed ${offsetRange(event.start, event.end)} of ${nameOf(event)}`,
  cleared: ({ nodeId }) => `a test has called clear() on broker ${nodeId}`,
  replicas: replicasText,
  assigned: (event) =>
    `${event.groupId}: ${clientText(event.clientId)} ` +
    `${{ joined: 'joined, and got', rebalanced: 'now has', returned: 'is connected, and has' }[event.cause]} ` +
    partitionsText(event) +
    shortageText(event),
  departed: departedText,
  began: beganText,
  received: (event) => `${readerOf(event)} received ${nameOf(event)}, ${offsetRange(event.start, event.end)}`,
  repeated: (event) =>
    `${readerOf(event)} received offset ${event.start} again, ${count(event.count, 'time')}, in ${nameOf(event)}`,
  committed: (event) =>
    `${event.groupId} committed ${nameOf(event)} at ${event.offset}` +
    (event.memberId === '' && event.transactionalId === undefined
      ? `, by ${clientText(event.clientId)}, which is no member`
      : ''),
  acknowledged: (event) => `${event.groupId} ${event.outcome} ${nameOf(event)}, ${offsetRange(event.start, event.end)}`,
  transaction: ({ transactionalId, outcome, clientId }) =>
    clientId === undefined
      ? `transaction ${transactionalId} ${outcome}, and was aborted`
      : `${clientOf({ clientId })} ${outcome} ${outcome === 'initialized' ? 'the transactional id' : 'transaction'} ${transactionalId}`,
  gap: ({ cause, nodeId, message }) =>
    ({
      forgotten: `broker ${nodeId} has forgotten some of its events up to here, for lack of room`,
      restarted: `the journal of broker ${nodeId} begins again, after a restart or a reset`,
      unreachable: `the events of broker ${nodeId} are missing: ${message}`,
      'no traffic': `broker ${nodeId} notes no connections, writes, reads or commits; odradek.journal.traffic.enable=true adds them`,
    })[cause],
}

export const EVENT_KINDS = Object.keys(TEXTS) as readonly EventKind[]

/** Says what has happened, in one line. The names in it are the clients' own text, which a terminal must escape. */
export const textOf = (event: ClusterEvent): string => TEXTS[event.kind](event as never)
