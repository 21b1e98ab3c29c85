import { FetchRequest, type FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { fetch } from '../../../src/api/01-fetch.ts'
import { FetchWaits } from '../../../src/api/fetch-waits.ts'
import type { Handler } from '../../../src/api/handler.ts'
import type { Services } from '../../../src/api/services.ts'
import { FetchSessionCache } from '../../../src/replica/fetch-session/fetch-session.ts'
import { Authorizer } from '../../../src/security/authorizer.ts'
import { ANONYMOUS } from '../../../src/security/principal.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { FETCH_VERSION, type World } from '../world.ts'

type Request = typeof FetchRequest.Input
export type Asked = Partial<Request['topics'][number]['partitions'][number]>

/** Fetches topic t in a session, through the handler of Fetch. Resources without ACLs are open to it. */
export class SessionClient {
  apiVersion = FETCH_VERSION
  connection = { listener: 'PLAINTEXT', remote: { host: '127.0.0.1', port: 1 }, principal: ANONYMOUS }
  /** Sent with each request. */
  fields: Partial<Request> = {}
  readonly #handler: Handler
  readonly #topicId: string
  #sessionId = 0
  #sessionEpoch = 0

  constructor(w: World) {
    this.#topicId = w.idOf('t')
    this.#handler = fetch({
      replicas: w.replicas,
      image: () => w.image,
      authorizer: new Authorizer({ superUsers: new Set(), allowsUnlisted: true, acls: () => w.image.security.acls }),
      fetchWaits: new FetchWaits({ 'odradek.fetch.min.wait.ms': -1 }, () => false, w.time),
      fetchSessions: new FetchSessionCache({ clock: w.time, random: new SeededRandom(1), slots: 1000 }),
    } as unknown as Services)
  }

  /** Returns the partitions of the response. */
  async fetch(named: readonly Asked[] = [], more: Partial<Request> = {}) {
    const { apiVersion, connection } = this
    const partitions = named.map((one) => ({ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000, ...one }))
    const writer = new Writer()
    FetchRequest.encode(writer, apiVersion, {
      maxWaitMs: 0,
      minBytes: 1,
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch++,
      topics: [{ topic: 't', topicId: this.#topicId, partitions }],
      forgottenTopicsData: [],
      ...this.fields,
      ...more,
    })
    const request = FetchRequest.decode(new Reader(Buffer.concat(writer.finish())), apiVersion)
    const response = (await this.#handler.handle(request, { apiVersion, clientId: '', connection })) as FetchResponse
    this.#sessionId = response.sessionId
    return response.responses.flatMap((topic) => topic.partitions)
  }
}
