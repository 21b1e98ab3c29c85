import { EncodeError, ErrorCode, errorName } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { longJsonReply } from '../../http/long-reply.ts'
import { HttpError, jsonReply, type Reply } from '../../http/routes.ts'
import { PeerError } from '../../net/peer.ts'
import { ClientError } from '../client/client-error.ts'
import { InternalTopicError } from '../client/internal-topics.ts'
import { capitalized, sentence } from './sentence.ts'

/** Returns a JSON reply that browsers must not cache, since records may be confidential. */
export const answer = async (json: unknown): Promise<Reply> => ({
  ...(await longJsonReply(json)),
  headers: { 'cache-control': 'no-store' },
})

const NOT_FOUND: readonly number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.GROUP_ID_NOT_FOUND]
const UNAVAILABLE: readonly number[] = [
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NETWORK_EXCEPTION,
]

function statusOf(error: Error, otherwise: number): number {
  if (error instanceof HttpError) return error.status
  if (error instanceof PeerError) return error.code === 'EVERSION' ? 501 : 503
  if (error instanceof ClientError && error.errorCode !== undefined) {
    if (NOT_FOUND.includes(error.errorCode)) return 404
    if (UNAVAILABLE.includes(error.errorCode)) return 503
    if (errorName(error.errorCode).endsWith('_AUTHORIZATION_FAILED')) return 403
  }
  // An EncodeError means input that the Kafka protocol cannot carry, such as a name of more than 32,767 bytes.
  return error instanceof ExpectedError || error instanceof EncodeError ? 400 : otherwise
}

function textOf(error: Error): string {
  if (error instanceof InternalTopicError)
    return `${error.topic} is an internal topic, which the console does not change.`
  // The name of the error code adds nothing to the sentence about a missing topic.
  if (error instanceof ClientError && error.missingTopics.length > 0) return error.message.replace(/ \([A-Z_]+\)$/, '')
  return sentence(error.message)
}

export const failure = (error: Error, otherwise: number): Reply =>
  jsonReply({ error: textOf(error) }, statusOf(error, otherwise))

/** Returns what a browser shows in place of the console. */
function plainPage(status: number, heading: string, text: string): Reply {
  const escaped = text.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`)
  const head = '<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">'
  const link = `<a href=".">${status === 401 || status === 200 ? 'Log in' : 'Try again'}</a>`
  return {
    status,
    type: 'text/html; charset=utf-8',
    headers: { 'cache-control': 'no-store' },
    body: `<!doctype html><html lang="en">${head}<title>Odradek</title><main><h1>${heading}</h1><p>${escaped}</p><p>${link}</p></main></html>\n`,
  }
}

export const loggedOutPage = (): Reply =>
  plainPage(200, 'You are logged out.', 'This browser has forgotten your password.')

export function failurePage(error: Error): Reply {
  const status = statusOf(error, 500)
  const heading = status === 401 ? 'You are not logged in.' : 'The console is not available.'
  return plainPage(status, heading, capitalized(textOf(error)))
}
