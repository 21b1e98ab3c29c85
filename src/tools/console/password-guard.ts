import type { Clock } from '../../base/time.ts'
import { basicLogin } from '../../http/guards.ts'
import { type Guard, HttpError } from '../../http/routes.ts'
import { isSameSecret } from '../../security/secrets.ts'
import { keyOf } from './sessions.ts'

const MAX_GUESSES = 10
const WINDOW_MS = 60_000
/**
 * Wrong passwords are counted per client address, for up to this many addresses. Any further addresses share one
 * counter, so an attacker with many addresses can neither exhaust memory nor guess without limit.
 */
const MAX_ADDRESSES = 1000
const OTHERS = ''

/**
 * Returns a guard that requires a fixed password and accepts any user name. The guard also limits how many wrong
 * passwords each client address may try per minute.
 */
export function passwordGuard(realm: string, password: string, clock: Pick<Clock, 'monotonicMs'>): Guard {
  /**
   * Maps a client address to the hashes of the wrong credentials that it has sent. Identical credentials count as one
   * guess, so a browser tab that keeps sending an old password does not lock the user out.
   */
  const guesses = new Map<string, Set<string>>()
  let endMs = Number.NEGATIVE_INFINITY
  return (request) => {
    const nowMs = clock.monotonicMs()
    if (nowMs >= endMs) guesses.clear()
    const { host } = request.remote
    const address = guesses.has(host) || guesses.size < MAX_ADDRESSES ? host : OTHERS
    const wrong = guesses.get(address) ?? new Set<string>()
    // Once an address has used up its guesses, even the correct password is refused. Otherwise the status code would
    // still reveal a correct guess.
    if (wrong.size >= MAX_GUESSES) throw tooManyGuesses(Math.ceil((endMs - nowMs) / 1000))
    return basicLogin(realm, (login) => {
      if (isSameSecret(login.password, password)) return true
      if (guesses.size === 0) endMs = nowMs + WINDOW_MS
      guesses.set(address, wrong.add(keyOf(login)))
      return false
    })(request)
  }
}

const tooManyGuesses = (seconds: number): HttpError =>
  new HttpError(429, `Too many wrong passwords came from this address. Try again in ${seconds} s.`, {
    'retry-after': String(seconds),
  })
