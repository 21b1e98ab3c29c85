// Refuses new names that the cluster would accept, but that no client would ever match.
import { parseAddressRange } from '../../base/address-range.ts'
import { HttpError } from '../../http/routes.ts'
import type { Acl } from './answers.ts'

export function checkName(what: string, name: string | undefined): void {
  if (name !== name?.trim())
    throw new HttpError(400, `The ${what} ${JSON.stringify(name)} begins or ends with a blank. Remove that blank.`)
}

export function checkAcl({ principal, resourceName, host }: Acl): void {
  const [, type, name] = /^([^:]*):(.*)$/s.exec(principal) ?? []
  checkName('principal', principal)
  checkName('user', name)
  checkName('name', resourceName)
  if (type !== 'User' && type?.trim().toLowerCase() === 'user')
    throw new HttpError(400, `The principal ${principal} would match no client. Write it as User:${name}.`)
  if (host !== '*' && !parseAddressRange(host.includes('/') ? host : `${host}/0`))
    throw new HttpError(
      400,
      `The host ${JSON.stringify(host)} would match no client. Give an IP address such as 127.0.0.1, a range such as 10.0.0.0/8, or *.`,
    )
}
