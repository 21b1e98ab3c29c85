import { RecentMap } from '../bounded.ts'

const MAX_NAME_LENGTH = 200
const MAX_ACCOUNTS = 500
const UUID = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi

/** A client that makes the broker keep state. */
export interface Spender {
  readonly clientId: string
  readonly host: string
}

/** Returns a copy of the start of a name, because a slice would keep the whole name in memory. */
const startOf = (name: string): string =>
  name.length <= MAX_NAME_LENGTH ? name : Buffer.from(name.slice(0, MAX_NAME_LENGTH)).toString()

/** Replaces the generated parts of a name: `job-17` and `job-2026-3f9c` both become `job-*`. */
export const namePattern = (name: string): string =>
  startOf(name)
    .replace(UUID, '*')
    .replace(/[a-z\d]+/gi, wordPattern)
    .replace(/\*[^\p{L}]*\*/gu, '*')

function wordPattern(word: string): string {
  if (!/\d/.test(word)) return word
  const stem = /^([a-z]+)\d+$/i.exec(word)?.[1] ?? ''
  return /^[a-f]*$/i.test(stem) ? '*' : `${stem}*`
}

/** What one client has created of one subject, such as a topic. */
export interface Account {
  readonly client: Spender
  readonly subject: string
  count: number
}

/**
 * The accounts of the recently active clients. Client ids with the same pattern share an account if they come from one
 * host, because libraries number their instances, as in `producer-17`.
 */
export class Accounts {
  readonly #accounts = new RecentMap<string, Account>(MAX_ACCOUNTS)

  of({ clientId, host }: Spender, subject = ''): Account {
    const key = JSON.stringify([namePattern(clientId), host, subject])
    const account = this.#accounts.get(key) ?? { client: { clientId: startOf(clientId), host }, subject, count: 0 }
    this.#accounts.set(key, account)
    return account
  }

  /** Returns the account with the highest count for a subject. */
  top(subject = ''): Account | undefined {
    const accounts = this.#accounts.values().filter((account) => account.subject === subject)
    return accounts.sort((one, other) => other.count - one.count)[0]
  }
}
