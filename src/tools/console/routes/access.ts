import { ErrorCode } from '../../../../protocol/errors.ts'
import { type InputOf, oneOfTexts, optional, required } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { list } from '../../../http/shape.ts'
import { ACL_CODES } from '../../../metadata/acls.ts'
import { createAcls, deleteAcls, describeAcls } from '../../client/acls.ts'
import type { Client } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { checkAll } from '../../client/outcomes.ts'
import { alterQuotas, DEFAULT_ENTITY, describeQuotas } from '../../client/quotas.ts'
import { credentialsOf, MECHANISMS, removePasswords, setPassword } from '../../client/scram-users.ts'
import { Acl, Done, Quota, User } from '../answers.ts'
import { byName, endpoint } from '../endpoint.ts'
import { checkAcl, checkName, checkUser } from '../names.ts'
import { checkShown, shownField } from '../outdated.ts'

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION } = ACL_CODES
const ENTITY_TYPES = { user: 'user', clientId: 'client-id', ip: 'ip' } as const
const ENTITIES = ['user', 'clientId', 'ip'] as const

type Codes = Readonly<Record<string, number>>

/**
 * Takes a table of ACL codes, such as the table of operations, and returns the names that are valid in an ACL. Leaves
 * out names such as ANY and MATCH, which are valid only in ACL filters.
 */
const namesIn = (codes: Codes) => Object.keys(codes).filter((name) => !['ANY', 'MATCH', 'LAST'].includes(name))
const nameOf = (codes: Codes, code: number) => namesIn(codes).find((name) => codes[name] === code) ?? String(code)
const codeField = (codes: Codes) => required('string', namesIn(codes).join(', '))

const ACL_FIELDS = {
  principal: required('string', 'Such as User:alice.'),
  permission: codeField(PERMISSION),
  operation: codeField(OPERATION),
  resourceType: codeField(RESOURCE_TYPE),
  patternType: codeField(PATTERN_TYPE),
  resourceName: required('string', 'A name, a prefix, or * for all.'),
  host: required('string', 'An address, or * for all.'),
}

function encoded(acl: Acl) {
  const code = (field: keyof Acl, codes: Codes) => codes[oneOfTexts(field, acl[field], namesIn(codes))]!
  return {
    principal: acl.principal,
    host: acl.host,
    resourceName: acl.resourceName,
    permissionType: code('permission', PERMISSION),
    operation: code('operation', OPERATION),
    resourceType: code('resourceType', RESOURCE_TYPE),
    patternType: code('patternType', PATTERN_TYPE),
  }
}

const ENTITY_FIELDS = {
  user: optional('string', `A user, or ${DEFAULT_ENTITY}.`),
  clientId: optional('string', `A client id, or ${DEFAULT_ENTITY}.`),
  ip: optional('string', `An address, or ${DEFAULT_ENTITY}.`),
  key: required('string', 'Such as producer_byte_rate.'),
  was: shownField('string', 'The limit before; empty for none.'),
}

type QuotaChange = InputOf<typeof ENTITY_FIELDS> & { readonly value?: number }

/** Sets a quota, or removes it if the change has no value. */
async function alterQuota(client: Client, change: QuotaChange): Promise<object> {
  const entity = Object.entries(ENTITY_TYPES).flatMap(([field, entityType]) => {
    const name = change[field as keyof typeof ENTITY_TYPES]
    return name === undefined ? [] : { entityType, entityName: name === DEFAULT_ENTITY ? null : name }
  })
  if (entity.length === 0) throw new HttpError(400, 'Name a user, a client id or an address.')
  if (change.was !== undefined || change.value !== undefined) {
    const isSame = (one: Quota) =>
      one.key === change.key && ENTITIES.every((field) => one[field] === (change[field] ?? null))
    // A user may be allowed to set quotas, but not to list them.
    const all = change.was === undefined ? await quotasOf(client).catch(() => []) : await quotasOf(client)
    const now = all.find(isSame)?.value
    checkShown(
      change.was,
      String(now ?? ''),
      `That quota ${now === undefined ? 'has been removed' : `has been set to ${now}`}.`,
    )
    if (now === undefined) for (const field of ENTITIES) checkName('name', change[field])
  }
  await alterQuotas(client, entity, [{ key: change.key, value: change.value ?? null }])
  return {}
}

const sorted = <T>(rows: T[]): T[] => rows.sort((one, other) => byName(JSON.stringify(one), JSON.stringify(other)))

const hasUser = async (client: Client, name: string): Promise<boolean> =>
  (await credentialsOf(client)).some(({ user }) => user === name)

async function quotasOf(client: Client): Promise<Quota[]> {
  const all = (await describeQuotas(client)).flatMap(({ entity, values }) => {
    const named = (field: keyof typeof ENTITY_TYPES) => {
      const found = entity.find(({ entityType }) => entityType === ENTITY_TYPES[field])
      return found === undefined ? null : (found.entityName ?? DEFAULT_ENTITY)
    }
    return values.map(({ key, value }) => ({
      user: named('user'),
      clientId: named('clientId'),
      ip: named('ip'),
      key,
      value,
    }))
  })
  return sorted(all)
}

export const ACCESS = [
  endpoint({
    method: 'GET',
    path: '/api/acls',
    doc: 'Lists the ACLs.',
    returns: list(Acl),
    run: async ({ client }) => {
      const acls = await describeAcls(client).catch((error) => {
        if (!(error instanceof ClientError) || error.errorCode !== ErrorCode.SECURITY_DISABLED) throw error
        throw new HttpError(501, 'Every client may do everything: the broker has no authorizer.class.name.')
      })
      const all = acls.map(
        ({ principal, resourceType, resourceName, patternType, permissionType, operation, host }) => ({
          principal,
          resourceType: nameOf(RESOURCE_TYPE, resourceType),
          resourceName,
          patternType: nameOf(PATTERN_TYPE, patternType),
          permission: nameOf(PERMISSION, permissionType),
          operation: nameOf(OPERATION, operation),
          host,
        }),
      )
      return sorted(all)
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/acls',
    doc: 'Adds an ACL.',
    fields: ACL_FIELDS,
    returns: Done,
    run: async ({ client }, acl) => {
      // The creation reports a missing authorizer or right.
      const existing = await describeAcls(client).catch(() => [])
      checkAcl(
        acl,
        existing.map(({ principal }) => principal),
      )
      checkAll(await createAcls(client, [encoded(acl)]))
      return {}
    },
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/acls',
    doc: 'Removes an ACL.',
    fields: ACL_FIELDS,
    returns: Done,
    run: async ({ client }, acl) => {
      await deleteAcls(client, [encoded(acl)])
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/users',
    doc: 'Lists the users of SCRAM in the metadata of the cluster, and then those from --sasl.',
    returns: list(User),
    run: async ({ client, configuredUsers = [] }) => {
      const stored = Map.groupBy(await credentialsOf(client), ({ user }) => user)
      return [...new Set([...stored.keys(), ...configuredUsers])].map((name) => ({
        name,
        mechanisms: stored.get(name)?.map(({ mechanism }) => mechanism) ?? MECHANISMS,
        isStored: stored.has(name),
      }))
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/users',
    doc: 'Creates a user of SCRAM, or changes its password.',
    fields: {
      name: required('string', 'Name of the user.'),
      password: required('string', 'The new password.'),
      exists: shownField('boolean', 'Whether the user exists.'),
    },
    returns: Done,
    run: async ({ client }, { name, password, exists }) => {
      if (password === '') throw new HttpError(400, 'The password is empty.')
      if (exists !== undefined || name !== name.trim() || name.includes(':')) {
        const now = await hasUser(client, name)
        checkShown(exists, now, `User ${name} has been ${now ? 'created' : 'removed'} in the meantime.`)
        if (!now) checkUser(name)
      }
      await setPassword(client, name, password)
      return {}
    },
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/users',
    doc: 'Removes a user of SCRAM.',
    fields: { name: required('string', 'Name of the user.') },
    returns: Done,
    run: async ({ client, configuredUsers }, { name }) => {
      if (await removePasswords(client, name)) return {}
      if (configuredUsers?.includes(name))
        throw new HttpError(400, `User ${name} comes from --sasl. Start the broker without it.`)
      throw new HttpError(404, `There is no user ${name}.`)
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/quotas',
    doc: 'Lists the quotas.',
    returns: list(Quota),
    run: ({ client }) => quotasOf(client),
  }),
  endpoint({
    method: 'POST',
    path: '/api/quotas',
    doc: 'Sets a quota.',
    fields: { ...ENTITY_FIELDS, value: required('number', 'The limit.') },
    returns: Done,
    run: ({ client }, change) => alterQuota(client, change),
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/quotas',
    doc: 'Removes a quota.',
    fields: ENTITY_FIELDS,
    returns: Done,
    run: ({ client }, change) => alterQuota(client, change),
  }),
]
