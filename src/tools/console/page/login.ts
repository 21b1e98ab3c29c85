import { LOGGED_OUT } from '../logged-out.ts'
import { change, currentAddress } from './address.ts'

const TOKEN = 'odradek-token'

/** A relative URL would inherit a password in the page's address, and `fetch` rejects URLs that contain one. */
export const urlOf = (path: string): URL => new URL(path, location.origin + location.pathname)

/** Serves if the browser forbids storage. */
let token: string | null = null

/**
 * Moves the token of the printed URL into the browser's storage, so that no copied link has it. A cookie would also go
 * to the servers of other accounts on other ports. Returns whether the address had a token.
 */
export function takeToken(): boolean {
  const given = currentAddress().query.token
  if (given === undefined) return false
  token = given
  try {
    localStorage.setItem(TOKEN, given)
  } catch {}
  change({ token: undefined })
  return true
}

export function tokenHeader(): Record<string, string> {
  try {
    token = localStorage.getItem(TOKEN)
  } catch {}
  return token === null ? {} : { authorization: `Bearer ${token}` }
}

/** A console with a password may later run at the same address, and the token would displace that password. */
export function forgetToken(sent: Record<string, string>): void {
  if (sent.authorization !== tokenHeader().authorization) return
  token = null
  try {
    localStorage.removeItem(TOKEN)
  } catch {}
}

/** Any other request would now be refused. The browser would drop the login of `logOut`, and ask for a password. */
export let isLoggingOut = false

/** Only XMLHttpRequest can replace the password that a browser keeps for Basic authentication. */
export function logOut(): void {
  isLoggingOut = true
  window.stop()
  const request = new XMLHttpRequest()
  request.open('GET', urlOf('logout'), true, LOGGED_OUT.user, LOGGED_OUT.password)
  request.onloadend = () => location.replace(urlOf('logout'))
  request.send()
}
