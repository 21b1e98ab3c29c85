// Says what a principal still may do on a resource after `acls remove`, which removes only ACLs that match exactly.
import { operationWord, resourceText } from '../../journal/denial-text.ts'
import { ACL_CODES, type Acl } from '../../metadata/acls.ts'
import { RESOURCE } from '../../metadata/image.ts'
import { describeAcls } from '../../tools/client/acls.ts'
import type { Client } from '../../tools/client/client.ts'
import { clusterOperations } from '../../tools/client/cluster-info.ts'
import { describeConfigs } from '../../tools/client/configs.ts'
import { nameIn, type Resource } from './acl-words.ts'

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION, WILDCARD } = ACL_CODES
const EVERY_USER = 'User:*'

/** @param principals none for all */
export async function keptRights(
  client: Client,
  resources: readonly Resource[],
  principals: readonly string[],
): Promise<string[]> {
  const { superUsers, allowsUnlisted } = await authorizerSettings(client)
  const lines = principals
    .filter((one) => superUsers.includes(one))
    .map((one) => `${one} is a super user, and may still do everything.`)
  for (const [type, ofType] of Map.groupBy(resources, ({ type }) => type)) {
    const acls = await describeAcls(client, { resourceType: RESOURCE_TYPE[type] })
    for (const resource of ofType) {
      const there = acls.filter((acl) => covers(acl, resource) || isWithin(acl, resource))
      const where = patternWords(type, resource.name, resource.patternType)
      if (there.length === 0 && allowsUnlisted)
        lines.push(`No ACL is left on ${where}, so allow.everyone.if.no.acl.found opens it to all users.`)
      const names = principals.length > 0 ? principals : new Set(there.map(({ principal }) => principal))
      for (const principal of names) lines.push(...allowedLines(there, resource, principal))
    }
  }
  return lines
}

function allowedLines(there: readonly Acl[], resource: Resource, principal: string): string[] {
  const own = there.filter((acl) => acl.principal === principal || acl.principal === EVERY_USER)
  const denials = own.filter(
    (acl) => acl.permissionType === PERMISSION.DENY && acl.host === WILDCARD && covers(acl, resource),
  )
  const isDenied = ({ operation }: Acl) => denials.some((deny) => [OPERATION.ALL, operation].includes(deny.operation))
  const allowed = own.filter((acl) => acl.permissionType === PERMISSION.ALLOW && !isDenied(acl))
  const scopeOf = (acl: Acl) =>
    patternWords(resource.type, acl.resourceName, acl.patternType) +
    (acl.host === WILDCARD ? '' : `, from ${acl.host}`) +
    (acl.principal === principal ? '' : `, as ${acl.principal}`)
  return Array.from(Map.groupBy(allowed, scopeOf), ([scope, same]) => {
    const operations = same.map(({ operation }) => operationWord(nameIn(OPERATION, operation))).sort()
    return `${principal} is still allowed ${operations.join(', ')} on ${scope}.`
  }).sort()
}

function patternWords(resourceType: string, name: string, patternType: number): string {
  const text = resourceText({ resourceType, name })
  return patternType === PATTERN_TYPE.PREFIXED ? `${text} (prefixed)` : text
}

function covers({ resourceName, patternType }: Acl, { name, patternType: asked }: Resource): boolean {
  if (patternType === PATTERN_TYPE.PREFIXED) return name.startsWith(resourceName)
  return resourceName === WILDCARD || (resourceName === name && asked !== PATTERN_TYPE.PREFIXED)
}

const isWithin = ({ resourceName }: Acl, { name, patternType }: Resource): boolean =>
  patternType === PATTERN_TYPE.PREFIXED ? resourceName.startsWith(name) : name === WILDCARD

/** Returns the settings of one broker, or none if the user may not read them. */
async function authorizerSettings(client: Client) {
  await client.topics([])
  const [id] = client.brokers.keys()
  const mayRead = id !== undefined && ((await clusterOperations(client)) & (1 << OPERATION.DESCRIBE_CONFIGS)) !== 0
  const configs = mayRead
    ? await describeConfigs(client, { resourceType: RESOURCE.BROKER, resourceName: String(id) })
    : []
  const setting = (key: string) => configs.find(({ name }) => name === key)?.value ?? ''
  return {
    superUsers: setting('super.users')
      .split(';')
      .map((user) => user.trim()),
    allowsUnlisted: setting('allow.everyone.if.no.acl.found') === 'true',
  }
}
