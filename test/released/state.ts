// This module describes a cluster's state as text, for comparison with the file state.txt that was saved with an
// earlier release. The description omits records and classic groups.

import { API_KEY } from '../../protocol/api/index.ts'
import { ShareConsumer, TOPIC } from '../api/share-harness.ts'
import { until } from '../until.ts'
import type { Reader } from './reader.ts'

const GROUP_RESOURCE = 32
const SET_FOR_GROUP = 8
const MECHANISMS = ['UNKNOWN', 'SCRAM_SHA_256', 'SCRAM_SHA_512']

export async function stateOf(reader: Reader, registryUrl: string): Promise<string[]> {
  return [
    ...(await groups(reader)),
    ...(await quotas(reader)),
    ...(await users(reader)),
    ...(await subjects(registryUrl)),
  ]
}

/** Describes the consumer, streams and share groups that have read the topic `jobs`. */
async function groups(reader: Reader): Promise<string[]> {
  const { brokers } = await reader.ask(reader.port, (wire) => wire.send(API_KEY.METADATA, 9, { topics: [] }))
  const lines: string[] = []
  for (const { port } of brokers) {
    const listed = await until(async () => {
      const response = await reader.ask(port, (wire) => wire.send(API_KEY.LIST_GROUPS, 5, {}))
      return response.errorCode === 0 ? response.groups : undefined
    })
    for (const { groupId, groupType } of listed) {
      const type = groupType[0]!.toUpperCase() + groupType.slice(1)
      if (type === 'Share') {
        lines.push(`group ${groupId}: Share, ${await shareState(reader, groupId)}`)
        continue
      }
      const [offset] = await reader.offsets(groupId, TOPIC, [0])
      if (offset !== -1) lines.push(`group ${groupId}: ${type}, ${TOPIC}-0 at ${offset}`)
    }
  }
  return lines
}

/**
 * Describes a share group's configs and the offsets that the group still has to deliver. To find these offsets, this
 * function joins the group, fetches, and leaves without acknowledging any record.
 */
async function shareState(reader: Reader, groupId: string): Promise<string> {
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configurationKeys: null }]
  const { results } = await reader.ask(reader.port, (wire) => wire.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources }))
  const configs = results[0]!.configs.filter(({ configSource }) => configSource === SET_FOR_GROUP)
  const leaderPort = await reader.leaderPort(TOPIC, 0)
  const offsets = await reader.ask(await reader.coordinatorPort(groupId), async (toCoordinator) => {
    const member = await new ShareConsumer(toCoordinator, 'visitor').join()
    const acquired = await reader.ask(leaderPort, (toLeader) => acquireAll(member.at(toLeader)))
    await member.heartbeat(-1)
    return acquired
  })
  const settings = configs.map(({ name, value }) => `${name}=${value}`)
  return `${settings.join(', ')}, still to deliver of ${TOPIC}-0 [${offsets.join(', ')}]`
}

/**
 * Fetches as a share group member until no records are left, and returns the acquired offsets. Several fetches may be
 * needed, because a record with a high delivery count is sent in a response of its own.
 */
async function acquireAll(member: ShareConsumer): Promise<number[]> {
  const offsets: number[] = []
  for (;;) {
    const { responses } = await member.send(offsets.length === 0 ? {} : { maxWaitMs: 0 })
    const ranges = responses[0]?.partitions[0]?.acquiredRecords ?? []
    if (ranges.length === 0) return offsets
    for (const { firstOffset, lastOffset } of ranges)
      for (let offset = firstOffset; offset <= lastOffset; offset++) offsets.push(offset)
  }
}

async function quotas(reader: Reader): Promise<string[]> {
  const all = { components: [], strict: false }
  const { entries } = await reader.ask(reader.port, (wire) => wire.send(API_KEY.DESCRIBE_CLIENT_QUOTAS, 1, all))
  return (entries ?? []).map(({ entity, values }) => {
    const names = entity.map(({ entityType, entityName }) => `${entityType}=${entityName}`)
    return `quota {${names.join(', ')}}: {${values.map(({ key, value }) => `${key}=${value.toFixed(1)}`).join(', ')}}`
  })
}

async function users(reader: Reader): Promise<string[]> {
  const { results } = await reader.ask(reader.port, (wire) =>
    wire.send(API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: null }),
  )
  return results.map(
    ({ user, credentialInfos }) =>
      `user ${user}: ${credentialInfos.map(({ mechanism }) => MECHANISMS[mechanism]).join(', ')}`,
  )
}

async function subjects(registryUrl: string): Promise<string[]> {
  const get = async <T>(path: string): Promise<T | undefined> => {
    const response = await fetch(registryUrl + path)
    return response.status === 404 ? undefined : ((await response.json()) as T)
  }
  const lines: string[] = []
  for (const subject of (await get<string[]>('/subjects?deleted=true'))!) {
    const live = (await get<number[]>(`/subjects/${subject}/versions`)) ?? []
    for (const version of (await get<number[]>(`/subjects/${subject}/versions?deleted=true`))!) {
      const path = `/subjects/${subject}/versions/${version}?deleted=true`
      const { id, references = [], schema } = (await get<{ id: number; references?: unknown[]; schema: string }>(path))!
      const name = `${subject} version ${version}${live.includes(version) ? '' : ' (deleted)'}`
      lines.push(`subject ${name}: id ${id}, ${references.length} references, ${schema.trim().replace(/\s+/g, ' ')}`)
    }
    const config = await get<{ compatibilityLevel: string }>(`/config/${subject}`)
    if (config !== undefined) lines.push(`subject ${subject}: ${config.compatibilityLevel}`)
  }
  return lines
}
