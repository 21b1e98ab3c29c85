import { API_KEY } from '../../../protocol/api/index.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { type Observations, observationIn, observationKey } from '../../../protocol/observation-requests.ts'
import { EVIDENCE_VERSION } from '../../../protocol/observations.ts'
import { type Client, check, type Sender } from './client.ts'
import { ClientError, NotOffered } from './client-error.ts'

const BROKER_RESOURCE = 4

/**
 * Asks one broker for the diagnostic data that the broker has recorded, for example which clients have connected or
 * which requests they have sent. The caller needs the DESCRIBE_CONFIGS permission on the cluster. Throws ClientError if
 * the broker returns an error or keeps no such data, and PeerError if the connection fails.
 */
export async function observationsOf<Question extends keyof Observations>(
  client: Client,
  nodeId: number,
  question: Question,
  about?: string,
): Promise<Observations[Question]> {
  return observationsAt(await client.broker(nodeId), nodeId, question, about)
}

/** Asks over a given connection, which must lead to the broker `nodeId`. */
export async function observationsAt<Question extends keyof Observations>(
  broker: Sender,
  nodeId: number,
  question: Question,
  about?: string,
): Promise<Observations[Question]> {
  const configurationKeys = [observationKey(question, about)]
  const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, {
    resources: [{ resourceType: BROKER_RESOURCE, resourceName: String(nodeId), configurationKeys }],
  })
  const { errorCode = 0, errorMessage, configs = [] } = results[0] ?? {}
  check(errorCode, 'The history of clients and groups', errorMessage)
  const answer = observationIn<Question>(configs, configurationKeys[0]!)
  if (answer === undefined) throw new NotOffered('Only Odradek brokers keep a history of clients and groups.')
  return answer
}

/** Returns an error for evidence that this program cannot judge. */
export const ofOtherRelease = (nodeId: number, { version }: { readonly version: number }): ClientError | undefined =>
  version === EVIDENCE_VERSION
    ? undefined
    : new ClientError(`Node ${nodeId} runs another release of Odradek: use the command of that release.`)

export interface Gathered<Item> {
  readonly items: readonly (Item & { readonly nodeId: number })[]
  /** Messages for the user that explain why some brokers returned no diagnostic data. */
  readonly unchecked: readonly string[]
}

async function gather<Question extends 'clients' | 'requests' | 'events'>(
  client: Client,
  question: Question,
  about?: string,
): Promise<Gathered<Observations[Question][number]>> {
  await client.topics([])
  const unchecked = new Set<string>()
  const ask = async (nodeId: number) => {
    try {
      const items: readonly Observations[Question][number][] = await observationsOf(client, nodeId, question, about)
      return items.map((item) => ({ ...item, nodeId }))
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      unchecked.add(error instanceof ClientError ? error.message : `Broker ${nodeId}: ${error.message}`)
      return []
    }
  }
  const items = (await Promise.all([...client.brokers.keys()].map(ask))).flat()
  return { items, unchecked: [...unchecked] }
}

/**
 * Returns the connected and recently connected clients of all brokers. A client is listed once for each broker that it
 * has used.
 */
export const seenClients = (client: Client) => gather(client, 'clients')

/**
 * Returns what the brokers have recorded about the requests sent with a client id. The result has one item for each
 * combination of broker, listener and client host.
 */
export const clientRequests = (client: Client, clientId: string) => gather(client, 'requests', clientId)

/**
 * Returns the most recent joins and rebalances of a group, oldest first. All brokers are asked, so the result also
 * includes the events that the group's former coordinators recorded.
 */
export async function groupEvents(client: Client, groupId: string) {
  const { items, unchecked } = await gather(client, 'events', groupId)
  return { items: items.toSorted((one, other) => one.atMs - other.atMs), unchecked }
}
