import { API_KEY } from '../../protocol/api/index.ts'
import { IN_PROCESS } from '../../src/api/handler.ts'
import type { ClientConnection } from '../../src/base/request.ts'
import type { Clock } from '../../src/base/time.ts'
import { ConnectedClients } from '../../src/clients/connected-clients.ts'
import { Link } from '../../src/clients/link.ts'

const FETCH = { replicaId: -1, sessionId: 0, sessionEpoch: 0, topics: [], protocols: [] }

/** Plays connections to ConnectedClients. */
export class Clients {
  nowMs = 0
  readonly clients = new ConnectedClients({ wallMs: () => this.nowMs } as Clock, {
    'odradek.group.disconnect.grace.ms': 500,
  })

  /** Opens a connection, and sends requests such as `API_VERSIONS/2 METADATA/6`. A plain word is a software name. */
  open(requests: string, { clientId = 'app', host = '127.0.0.1' } = {}) {
    const tasks: (() => void)[] = []
    const connection: ClientConnection & { isOpen: boolean; isEndedByClient?: boolean } = {
      ...IN_PROCESS,
      remote: { host, port: 1 },
      isOpen: true,
      whenClosed: (task) => tasks.push(task),
    }
    const link = new Link(connection, 0, clientId)
    this.clients.connected(link)
    const send = (words: string, body: object = FETCH, errorCode = 0) => {
      for (const [name = '', version] of words.split(' ').map((word) => word.split('/'))) {
        const apiKey = version === undefined ? API_KEY.API_VERSIONS : API_KEY[name as keyof typeof API_KEY]
        const header = { apiKey, apiVersion: Number(version ?? 3), correlationId: 0, clientId }
        this.clients.requested(link, header, { clientSoftwareName: name, ...body })
        this.clients.answered(link, { incoming: { header }, request: body, response: {}, error: errorCode })
      }
      return connection.library
    }
    const close = (isEndedByClient = true) => {
      Object.assign(connection, { isOpen: false, isEndedByClient })
      this.clients.disconnected(link)
      for (const task of tasks) task()
    }
    const hasGone = (isReading = true) => this.clients.hasGone(connection, isReading)
    return { library: send(requests), send, close, hasGone }
  }
}
