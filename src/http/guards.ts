import { isLoopback } from '../base/loopback.ts'
import { isSameSecret } from '../security/secrets.ts'
import { type Guard, HttpError, type HttpRequest } from './routes.ts'

export const allOf =
  (...guards: readonly Guard[]): Guard =>
  async (request) => {
    for (const guard of guards) await guard(request)
  }

/**
 * Refuses requests that have an Origin header. Otherwise any website could call this server through the user's browser.
 * Browsers send Origin with CORS requests, and with every method except GET and HEAD.
 */
export const noWebPages =
  (message: string): Guard =>
  ({ headers }) => {
    if (headers.origin !== undefined) throw new HttpError(403, message)
  }

/**
 * Refuses requests from web pages of other origins. Navigation is still allowed, so a user can follow a link from such
 * a page to this server.
 */
export const sameOrigin: Guard = ({ method, headers }) => {
  const { origin, host, 'sec-fetch-site': site = 'none' } = headers
  const isLink = method === 'GET' && headers['sec-fetch-dest'] === 'document'
  const isOwnOrigin = origin === undefined || origin.replace(/^https?:\/\//, '') === host
  // Prefer the browser's Sec-Fetch-Site header, which works even behind a proxy that rewrites Host. Browsers send
  // Sec-Fetch-Site only over HTTPS or to loopback addresses, so if the header is missing, compare Origin with Host.
  if (site === 'same-origin' || (isOwnOrigin && (site === 'none' || isLink))) return
  const hint =
    site === 'none' ? '; a proxy must keep the Host header with its port (nginx: proxy_set_header Host $http_host)' : ''
  throw new HttpError(403, `web pages of other sites may not use this server${hint}`)
}

/**
 * Refuses a request whose Host is not a loopback address. This prevents DNS rebinding, where a site points its name at
 * this machine.
 */
export const localHost =
  (message: string): Guard =>
  ({ headers }) => {
    if (!isLoopback((headers.host ?? '').replace(/:\d+$/, ''))) throw new HttpError(403, message)
  }

export const bearerToken =
  (token: string, message: string): Guard =>
  ({ headers }) => {
    if (!isSameSecret(headers.authorization ?? '', `Bearer ${token}`)) throw new HttpError(401, message)
  }

export interface Login {
  readonly user: string
  readonly password: string
}

/** Returns the user name and password from the request's Basic authentication header, if it has one. */
export function loginOf({ headers }: HttpRequest): Login | undefined {
  const encoded = /^Basic +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? ''
  const [, user, password] = /^([^:]*):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString()) ?? []
  return user === undefined ? undefined : { user, password: password! }
}

/** Returns a guard that requires HTTP Basic authentication. */
export const basicLogin =
  (realm: string, isValid: (login: Login) => boolean | Promise<boolean>): Guard =>
  async (request) => {
    const login = loginOf(request)
    if (login !== undefined && (await isValid(login))) return
    const message = login === undefined ? 'this needs a user and a password' : 'the user or the password is wrong'
    throw new HttpError(401, message, { 'www-authenticate': `Basic realm="${realm}", charset="UTF-8"` })
  }
