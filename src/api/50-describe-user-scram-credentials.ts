/**
 * DescribeUserScramCredentials: v0
 *
 * Behavior:
 * - Returns the SCRAM mechanisms and iteration counts of the requested users, but never their keys. Null or an empty
 *   list requests all users (KIP-554).
 * - Returns RESOURCE_NOT_FOUND for a user without credentials, and DUPLICATE_RESOURCE for a user that the request names
 *   twice.
 */
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from '../../protocol/api/50-describe-user-scram-credentials.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { RecordValue } from '../metadata/record.ts'
import { SCRAM_NUMBER } from '../metadata/scram.ts'
import { scramKey } from '../metadata/security-delta.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

const { NONE, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE } = ErrorCode
/** A name may be as long as a string on the wire, which leaves no room for a message around it. */
const MAX_QUOTED = 256

export const describeUserScramCredentials = (services: Services) =>
  handlerFor(DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'DESCRIBE',
    listeners: ['broker', 'controller'],

    handle({ users }) {
      const image = services.image()
      const times = new Map<string, number>()
      for (const { name } of users ?? []) times.set(name, (times.get(name) ?? 0) + 1)
      const wanted = times.size > 0 ? times.keys() : usersOf(image)
      const results = [...wanted].map((user) => {
        const credentialInfos = times.get(user)! > 1 ? undefined : credentialsOf(image, user)
        const missing = times.get(user)! > 1 ? DUPLICATE_RESOURCE : RESOURCE_NOT_FOUND
        const errorCode = credentialInfos === undefined ? missing : NONE
        const reason = missing === DUPLICATE_RESOURCE ? 'is named more than once' : 'has no SCRAM credentials'
        const message = errorCode === NONE ? null : `user ${user.slice(0, MAX_QUOTED)} ${reason}`
        return { user, errorCode, errorMessage: message, credentialInfos: credentialInfos ?? [] }
      })
      return { throttleTimeMs: 0, errorCode: NONE, errorMessage: null, results }
    },

    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: errorMessage(errorCode),
      results: [],
    }),
  })

type CredentialInfo = { mechanism: number; iterations: number }

type Credential = RecordValue<'UserScramCredentialRecord'>

const usersOf = ({ security }: MetadataImage): Set<string> =>
  new Set([...security.scram.values()].map((value) => (value as Credential).name))

/** Returns the mechanism and iteration count of each of a user's credentials, or undefined if the user has none. */
function credentialsOf({ security }: MetadataImage, name: string): CredentialInfo[] | undefined {
  const infos = Object.values(SCRAM_NUMBER).flatMap((mechanism) => {
    const credential = security.scram.get(scramKey({ name, mechanism })) as Credential | undefined
    return credential ? { mechanism, iterations: credential.iterations } : []
  })
  return infos.length > 0 ? infos : undefined
}
