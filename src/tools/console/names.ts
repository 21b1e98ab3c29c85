// Refuses new names that the cluster would accept, but that no client would ever match.
import { parseAddressRange } from '../../base/address-range.ts'
import { HttpError } from '../../http/routes.ts'
import type { Acl } from './answers.ts'

export function checkName(what: string, name: string | undefined): void {
  if (name !== name?.trim())
    throw new HttpError(400, `The ${what} ${JSON.stringify(name)} begins or ends with a blank. Remove that blank.`)
}

export function checkUser(name: string): void {
  checkName('user', name)
  if (name.includes(':'))
    throw new HttpError(
      400,
      `The user ${name} could not log in here, since a browser ends the name at the colon. Remove it.`,
    )
}

/** Odradek has only users. The other two are what plug-ins of other brokers add. */
const PRINCIPAL_TYPES = ['User', 'Group', 'Role']

const isUserType = (type: string): boolean => type.trim().toLowerCase() === 'user'

function resourceProblem({ resourceType, patternType, resourceName: name }: Acl): string | undefined {
  if (name === '*') return patternType === 'PREFIXED' ? 'For all names, choose the pattern LITERAL.' : undefined
  if (resourceType !== 'TOPIC' || /^[\w.-]+$/.test(name)) return undefined
  return name.endsWith('*')
    ? `Choose the pattern PREFIXED, and the name ${name.slice(0, -1)}.`
    : 'Name one topic, with letters, digits, ".", "_" and "-".'
}

/** @param principals those of the existing ACLs, which tell the types that a plug-in of this cluster adds */
export function checkAcl(acl: Acl, principals: readonly string[] = []): void {
  const { principal, resourceName, host } = acl
  const [, type, name] = /^([^:]*):(.*)$/s.exec(principal) ?? []
  checkName('principal', principal)
  checkName('user', name)
  checkName('name', resourceName)
  const types = [...PRINCIPAL_TYPES, ...principals.map((one) => one.split(':')[0]!).filter((one) => !isUserType(one))]
  if (type !== undefined && (!types.includes(type) || name === ''))
    throw new HttpError(400, `The principal ${principal} would match no client. Write it as User:${name || 'NAME'}.`)
  const problem = resourceProblem(acl)
  if (problem) throw new HttpError(400, `The name ${JSON.stringify(resourceName)} would match nothing. ${problem}`)
  if (host !== '*' && !parseAddressRange(host.includes('/') ? host : `${host}/0`))
    throw new HttpError(
      400,
      `The host ${JSON.stringify(host)} would match no client. Give an IP address such as 127.0.0.1, a range such as 10.0.0.0/8, or *.`,
    )
}
