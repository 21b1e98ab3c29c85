// Manages SCRAM credentials, which are stored in the cluster's metadata (KIP-554).
import type { AlterUserScramCredentialsRequest } from '../../../protocol/api/51-alter-user-scram-credentials.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { SCRAM_ITERATIONS, SCRAM_NUMBER, type ScramMechanism, scramMechanism } from '../../metadata/scram.ts'
import { randomText, saltedPassword } from '../../security/scram.ts'
import { type Client, check } from './client.ts'

export const MECHANISMS = Object.keys(SCRAM_NUMBER) as ScramMechanism[]

export async function credentialsOf(client: Client) {
  const { errorCode, errorMessage, results } = await client.send(API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, {
    users: null,
  })
  check(errorCode, 'Users', errorMessage)
  return results
    .toSorted((one, other) => one.user.localeCompare(other.user))
    .flatMap(({ user, credentialInfos }) =>
      credentialInfos.map(({ mechanism, iterations }) => ({ user, mechanism: scramMechanism(mechanism)!, iterations })),
    )
}

/** Sets a user's password for both SCRAM mechanisms. If `only` is given, sets the password for that mechanism alone. */
export async function setPassword(
  client: Client,
  name: string,
  password: string,
  only?: ScramMechanism,
  iterations: number = SCRAM_ITERATIONS.min,
): Promise<void> {
  // Send a separate request for each mechanism, because Apache Kafka refuses a request that names a user twice.
  for (const mechanism of only === undefined ? MECHANISMS : [only]) {
    const salt = Buffer.from(randomText(client.system.random))
    const salted = saltedPassword(mechanism, password, salt, iterations)
    const upsertion = { name, mechanism: SCRAM_NUMBER[mechanism], iterations, salt, saltedPassword: salted }
    await alter(client, name, { upsertions: [upsertion], deletions: [] })
  }
}

/** Removes a user's SCRAM credentials. Returns false if the user has no such credential. */
export async function removePasswords(client: Client, name: string, only?: ScramMechanism): Promise<boolean> {
  const found = (await credentialsOf(client)).filter(
    (one) => one.user === name && one.mechanism === (only ?? one.mechanism),
  )
  for (const { mechanism } of found)
    await alter(client, name, { upsertions: [], deletions: [{ name, mechanism: SCRAM_NUMBER[mechanism] }] })
  return found.length > 0
}

async function alter(client: Client, name: string, request: AlterUserScramCredentialsRequest): Promise<void> {
  const { results } = await client.send(API_KEY.ALTER_USER_SCRAM_CREDENTIALS, request)
  for (const { errorCode, errorMessage } of results) check(errorCode, `User ${name}`, errorMessage)
}
