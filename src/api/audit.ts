// Logs who has changed what. A request that leaves everything as it was gets no line.
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { shortened } from '../base/bounded.ts'
import type { LogFields } from '../base/logger.ts'
import type { Controller } from '../controller/controller.ts'
import { ACL_CODES, type Acl } from '../metadata/acls.ts'
import { tokensOf } from '../metadata/delegation-tokens.ts'
import { type MetadataImage, RESOURCE } from '../metadata/image.ts'
import { scramMechanism } from '../metadata/scram.ts'
import { scramKey } from '../metadata/security-delta.ts'
import { principalText } from '../security/principal.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

/** Returns the log fields that say who has sent a request. For a forwarded request, that is the original client. */
export const senderOf = ({ connection, clientId }: RequestContext): LogFields => ({
  user: principalText(connection.principal),
  host: connection.remote.host,
  clientId,
})

/**
 * Runs one operation of the controller, and logs its changes of ACLs, users, tokens, quotas and configs. If the
 * controller resigns before the commit, they may still take effect, and a retry would then change nothing. So they are
 * logged then too, as unconfirmed.
 */
export async function audited<Response>(
  services: Services,
  context: RequestContext,
  operation: (controller: Controller) => Promise<Response>,
): Promise<Response> {
  const { controller, logger } = services
  const before = controller.image
  const { response, records } = controller.withRecords(() => operation(controller))
  const log = (doubt: LogFields) => {
    for (const record of records) {
      const [message, fields] = changeOf(record, before, services) ?? []
      if (message !== undefined) logger.info(message, { ...fields, ...senderOf(context), ...doubt })
    }
  }
  try {
    const answer = await response
    log({})
    return answer
  } catch (error) {
    log({ unconfirmed: true })
    throw error
  }
}

type Change = readonly [message: string, fields: LogFields]

function changeOf({ type, value }: MetadataRecord, before: MetadataImage, services: Services): Change | undefined {
  const { acls, scram } = before.security
  switch (type) {
    case 'AccessControlEntryRecord':
      return ['added an ACL', aclFields(value)]
    case 'RemoveAccessControlEntryRecord':
      return ['removed an ACL', aclFields(acls.get(value.id) as Acl)]
    case 'UserScramCredentialRecord': {
      const former = scram.get(scramKey(value)) as typeof value | undefined
      if (former?.storedKey.equals(value.storedKey)) return undefined
      return [former ? 'changed a password' : 'added a password', userFields(value)]
    }
    case 'RemoveUserScramCredentialRecord':
      return ['removed a password', userFields(value)]
    case 'DelegationTokenRecord': {
      const { tokenId, owner, expirationTimestamp: expiresMs } = value
      const former = tokensOf(before).get(tokenId)
      if (former?.expirationTimestamp === expiresMs) return undefined
      return [`${former ? 'changed the expiry of' : 'created'} a delegation token`, { tokenId, owner, expiresMs }]
    }
    case 'RemoveDelegationTokenRecord':
      return ['removed a delegation token', { ...value, owner: tokensOf(before).get(value.tokenId)?.owner }]
    case 'ClientQuotaRecord': {
      const entity = value.entity.map(({ entityType, entityName }) => `${entityType} ${entityName ?? '<default>'}`)
      const fields = { entity: shortened(entity.join(', ')), key: value.key }
      return value.remove ? ['removed a quota', fields] : ['set a quota', { ...fields, value: value.value }]
    }
    case 'ConfigRecord':
      return configChange(value, before, services)
    default:
      return undefined
  }
}

const nameIn = (codes: Readonly<Record<string, number>>, code: number): string =>
  Object.keys(codes).find((name) => codes[name] === code) ?? String(code)

const aclFields = (acl: Acl): LogFields => ({
  permission: nameIn(ACL_CODES.PERMISSION, acl.permissionType),
  principal: shortened(acl.principal),
  fromHost: shortened(acl.host),
  operation: nameIn(ACL_CODES.OPERATION, acl.operation),
  resource: `${nameIn(ACL_CODES.RESOURCE_TYPE, acl.resourceType).toLowerCase()} ${shortened(acl.resourceName)}`,
  pattern: nameIn(ACL_CODES.PATTERN_TYPE, acl.patternType),
})

const userFields = ({ name, mechanism }: { readonly name: string; readonly mechanism: number }): LogFields => ({
  principal: shortened(`User:${name}`),
  mechanism: scramMechanism(mechanism),
})

function configChange(
  { resourceType, resourceName, name, value }: Extract<MetadataRecord, { type: 'ConfigRecord' }>['value'],
  before: MetadataImage,
  { configs }: Services,
): Change | undefined {
  const former = before.configs.of(resourceType, resourceName).get(name)
  // A broker's config is written also if it is unchanged.
  if (former === (value ?? undefined)) return undefined
  const isSecret = resourceType === RESOURCE.BROKER && configs.mayBeSecret(name)
  const shown = (text: string | undefined) => text && (isSecret ? '[hidden]' : shortened(text))
  const resource = `${nameIn(RESOURCE, resourceType).toLowerCase()} ${shortened(resourceName) || '<default>'}`
  const fields = { resource, key: shortened(name), was: shown(former) }
  return value === null ? ['removed a config', fields] : ['set a config', { ...fields, value: shown(value) }]
}
