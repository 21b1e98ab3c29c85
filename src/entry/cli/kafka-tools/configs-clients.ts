// Implements the part of kafka-configs that handles users, client ids and IP addresses. The configs of these entities
// are quotas and, for users, SCRAM passwords.
import { inHashOrder, javaHash } from '../../../base/hash.ts'
import type { ScramMechanism } from '../../../metadata/scram.ts'
import type { Client } from '../../../tools/client/client.ts'
import { alterQuotas, describeQuotas, type QuotaEntity } from '../../../tools/client/quotas.ts'
import { credentialsOf, MECHANISMS, removePasswords, setPassword } from '../../../tools/client/scram-users.ts'
import { CommandError } from '../common/command-error.ts'
import type { Changes, Entity } from './configs-resources.ts'
import { doubleText } from './java.ts'
import { print } from './tool.ts'

/** Maps each quota entity type to its name in the Kafka protocol and to the label that is printed for it. */
export const QUOTA_ENTITIES: ReadonlyMap<string, { entityType: string; label: string }> = new Map([
  ['users', { entityType: 'user', label: 'user-principal' }],
  ['clients', { entityType: 'client-id', label: 'client-id' }],
  ['ips', { entityType: 'ip', label: 'ip' }],
])

const protocolType = ({ type }: Entity): string => QUOTA_ENTITIES.get(type)!.entityType

const quotaEntity = (entities: readonly Entity[]): QuotaEntity =>
  entities.flatMap((entity) =>
    entity.name === undefined ? [] : { entityType: protocolType(entity), entityName: entity.name || null },
  )

/**
 * Returns the entity that the command selects, if that entity can have SCRAM passwords: either one named user or all
 * users. Returns undefined for anything else, such as the default user (name '') or a user combined with a client id.
 */
const scramUser = ([first, ...more]: readonly Entity[]): Entity | undefined =>
  first?.type === 'users' && first.name !== '' && more.length === 0 ? first : undefined

export async function describeClients(client: Client, entities: readonly Entity[]): Promise<void> {
  const types = entities.map(protocolType).sort().join()
  for (const { entity, values } of await describeQuotas(client, quotaEntity(entities))) {
    if (
      entity
        .map(({ entityType }) => entityType)
        .sort()
        .join() !== types
    )
      continue
    const quotas = inHashOrder(values, ({ key }) => javaHash(key), values.length)
    print(
      `Quota configs for ${entityText(entity)} are ${quotas.map(({ key, value }) => `${key}=${doubleText(value)}`).join(', ')}`,
    )
  }
  const wanted = scramUser(entities)
  if (wanted === undefined) return
  const credentials = (await credentialsOf(client)).filter(({ user }) => user === (wanted.name ?? user))
  for (const [user, ofUser] of Map.groupBy(credentials, ({ user }) => user)) {
    const texts = ofUser.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`)
    print(`SCRAM credential configs for user-principal '${user}' are ${texts.join(', ')}`)
  }
}

const entityText = (entity: QuotaEntity): string =>
  [...QUOTA_ENTITIES.values()]
    .flatMap(({ entityType, label }) =>
      entity
        .filter((part) => part.entityType === entityType)
        .map(({ entityName }) => (entityName === null ? `the default ${label}` : `${label} '${entityName}'`)),
    )
    .join(', ')

const isMechanism = (key: string): key is ScramMechanism => MECHANISMS.includes(key as ScramMechanism)

export async function alterClients(client: Client, entities: readonly Entity[], changes: Changes): Promise<void> {
  const mechanisms = [...changes.keys()].filter(isMechanism)
  if (mechanisms.length === 0) {
    const quotas = [...changes].map(([key, text]) => ({ key, value: text === null ? null : quotaValue(key, text) }))
    return alterQuotas(client, quotaEntity(entities), quotas)
  }
  const user = scramUser(entities)?.name
  if (user === undefined) throw new CommandError('SCRAM credentials need --entity-type users with an --entity-name.')
  if (mechanisms.length < changes.size)
    throw new CommandError(
      "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.",
    )
  for (const mechanism of mechanisms) await alterPassword(client, user, mechanism, changes.get(mechanism) ?? null)
}

function quotaValue(key: string, text: string): number {
  if (text !== '' && Number.isFinite(Number(text))) return Number(text)
  throw new CommandError(`Cannot parse quota configuration value for ${key}: ${text}`)
}

async function alterPassword(client: Client, user: string, mechanism: ScramMechanism, text: string | null) {
  if (text === null) {
    if (await removePasswords(client, user, mechanism)) return
    throw new CommandError(`User ${user} has no credential for ${mechanism}.`)
  }
  const [, iterations, password] = /^(?:iterations=(?:-1|(\d+)),)?password=(.*)$/.exec(text) ?? []
  // The error message does not quote the invalid input, because it may contain a password.
  if (password === undefined)
    throw new CommandError(`Invalid credential property ${mechanism}: write [iterations=4096,password=secret].`)
  await setPassword(client, user, password, mechanism, iterations === undefined ? undefined : Number(iterations))
}
