import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { groupBy } from '../../base/group-by.ts'
import { type Client, check } from '../../client/client.ts'
import { credentialsOf, removePasswords, setPassword } from '../../client/scram-users.ts'
import { HttpError } from '../../http/routes.ts'
import { ACL_CODES } from '../../metadata/acls.ts'
import { Acl, Done, Quota, User } from '../answers.ts'
import { byName, endpoint, oneOfTexts, optional, required } from '../endpoint.ts'
import { list } from '../shape.ts'

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION } = ACL_CODES
const DEFAULT_ENTITY = '<default>'
const ENTITY_TYPES = { user: 'user', clientId: 'client-id', ip: 'ip' } as const

type Codes = Readonly<Record<string, number>>

/** Without the codes that only filters have. */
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
    ...acl,
    permissionType: code('permission', PERMISSION),
    operation: code('operation', OPERATION),
    resourceType: code('resourceType', RESOURCE_TYPE),
    resourcePatternType: code('patternType', PATTERN_TYPE),
  }
}

const filterOf = (acl?: ReturnType<typeof encoded>) => ({
  resourceTypeFilter: acl?.resourceType ?? RESOURCE_TYPE.ANY,
  resourceNameFilter: acl?.resourceName ?? null,
  patternTypeFilter: acl?.resourcePatternType ?? PATTERN_TYPE.ANY,
  principalFilter: acl?.principal ?? null,
  hostFilter: acl?.host ?? null,
  operation: acl?.operation ?? OPERATION.ANY,
  permissionType: acl?.permissionType ?? PERMISSION.ANY,
})

const ENTITY_FIELDS = {
  user: optional('string', `A user, or ${DEFAULT_ENTITY}.`),
  clientId: optional('string', `A client id, or ${DEFAULT_ENTITY}.`),
  ip: optional('string', `An address, or ${DEFAULT_ENTITY}.`),
  key: required('string', 'Such as producer_byte_rate.'),
}

type QuotaChange = Readonly<Record<keyof typeof ENTITY_TYPES, string | undefined>> & { key: string; value?: number }

/** Removes the quota if the change has no value. */
async function alterQuota(client: Client, change: QuotaChange): Promise<object> {
  const entity = Object.entries(ENTITY_TYPES).flatMap(([field, entityType]) => {
    const name = change[field as keyof typeof ENTITY_TYPES]
    return name === undefined ? [] : { entityType, entityName: name === DEFAULT_ENTITY ? null : name }
  })
  if (entity.length === 0) throw new HttpError(400, 'Name a user, a client id or an address.')
  const ops = [{ key: change.key, value: change.value ?? 0, remove: change.value === undefined }]
  const { entries } = await client.send(API_KEY.ALTER_CLIENT_QUOTAS, {
    entries: [{ entity, ops }],
    validateOnly: false,
  })
  for (const { errorCode, errorMessage } of entries) check(errorCode, 'Quota', errorMessage)
  return {}
}

const sorted = <T>(rows: T[]): T[] => rows.sort((one, other) => byName(JSON.stringify(one), JSON.stringify(other)))

export const ACCESS = [
  endpoint({
    method: 'GET',
    path: '/api/acls',
    doc: 'Lists the ACLs.',
    returns: list(Acl),
    run: async ({ client }) => {
      const { errorCode, errorMessage, resources } = await client.send(API_KEY.DESCRIBE_ACLS, filterOf())
      if (errorCode === ErrorCode.SECURITY_DISABLED)
        throw new HttpError(501, 'Every client may do everything: the broker has no authorizer.class.name.')
      check(errorCode, 'ACLs', errorMessage)
      const all = resources.flatMap(({ resourceType, resourceName, patternType, acls }) =>
        acls.map(({ principal, host, operation, permissionType }) => ({
          principal,
          resourceType: nameOf(RESOURCE_TYPE, resourceType),
          resourceName,
          patternType: nameOf(PATTERN_TYPE, patternType),
          permission: nameOf(PERMISSION, permissionType),
          operation: nameOf(OPERATION, operation),
          host,
        })),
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
      const { results } = await client.send(API_KEY.CREATE_ACLS, { creations: [encoded(acl)] })
      for (const { errorCode, errorMessage } of results) check(errorCode, 'ACL', errorMessage)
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
      const { filterResults } = await client.send(API_KEY.DELETE_ACLS, { filters: [filterOf(encoded(acl))] })
      for (const { errorCode, errorMessage } of filterResults) check(errorCode, 'ACL', errorMessage)
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/users',
    doc: 'Lists the users of SCRAM in the metadata of the cluster.',
    returns: list(User),
    run: async ({ client }) =>
      [...groupBy(await credentialsOf(client), ({ user }) => user)].map(([name, credentials]) => {
        return { name, mechanisms: credentials.map(({ mechanism }) => mechanism) }
      }),
  }),
  endpoint({
    method: 'POST',
    path: '/api/users',
    doc: 'Creates a user of SCRAM, or changes its password.',
    fields: { name: required('string', 'Name of the user.'), password: required('string', 'The new password.') },
    returns: Done,
    run: async ({ client }, { name, password }) => {
      if (password === '') throw new HttpError(400, 'The password is empty.')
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
    run: async ({ client }, { name }) => {
      if (!(await removePasswords(client, name))) throw new HttpError(404, `There is no user ${name}.`)
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/quotas',
    doc: 'Lists the quotas.',
    returns: list(Quota),
    run: async ({ client }) => {
      const request = { components: [], strict: false }
      const { errorCode, errorMessage, entries } = await client.send(API_KEY.DESCRIBE_CLIENT_QUOTAS, request)
      check(errorCode, 'Quotas', errorMessage)
      const all = (entries ?? []).flatMap(({ entity, values }) => {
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
    },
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
