import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { NetworkError } from '../base/network.ts'
import { portHolder } from '../base/system/port-holder.ts'
import { formatHostPort, portProblem } from '../net/listener.ts'
import type { HttpAddress } from './address.ts'
import { readJsonBody } from './body.ts'
import { BodyLease } from './body-budget.ts'
import { router } from './router.ts'
import type { HttpRequest, Reply, RouteTable } from './routes.ts'

export interface HttpServer {
  /**
   * The address that the server listens on. If port 0 was requested, the address contains the port that the operating
   * system chose.
   */
  readonly address: HttpAddress
  /** Stops listening, and closes the open connections. */
  close(): Promise<void>
}

export interface HttpServerOptions {
  readonly at: HttpAddress
  /** The configuration key that set the address. If the port is already in use, the error message names this key. */
  readonly key: string
  readonly tables: readonly RouteTable[]
  /**
   * Required for HTTPS, and ignored otherwise. `secureHttp` enables TLS on the server and returns a cleanup function,
   * which closes connections that are still in their handshake.
   */
  readonly tls?: { secureHttp(server: Server): () => void } | undefined
}

/**
 * Opens an HTTP server that does not keep the process alive. Throws a NetworkError if the server cannot listen on the
 * address.
 */
export async function openHttpServer({ at, key, tables, tls }: HttpServerOptions): Promise<HttpServer> {
  const answer = router(tables)
  const server = createServer(async (incoming, response) => {
    const lease = new BodyLease()
    const request = requestOf(incoming, response, lease)
    // `answer` needs no catch, because the router turns errors into replies.
    const reply = await answer(request)
    // All request bodies share one memory budget. Release this body's share only after the route handler has finished,
    // because the handler may use the body even after the client has disconnected.
    lease.release()
    // If a streamed reply fails halfway, closing the connection is the only way to tell the client that the reply is
    // incomplete.
    await send(reply, request, response).catch(() => response.destroy())
  })
  const endHandshakes = at.isHttps ? tls!.secureHttp(server) : undefined
  try {
    // Without a host, Node listens on both families, or on IPv4 alone if the machine has no IPv6.
    await once(server.listen(at.port, at.host === '::' ? undefined : at.host).unref(), 'listening')
  } catch (error) {
    const { code = 'EIO', message } = error as NodeJS.ErrnoException
    const problem = portProblem({ code, holder: code === 'EADDRINUSE' ? portHolder(at.port) : undefined }, at)
    throw new NetworkError(code, `${key} ${formatHostPort(at)}: ${problem ? `${code}: ${problem}` : message}`)
  }
  // Ignore errors that occur while accepting a connection, such as EMFILE (too many open files). Without this handler,
  // such an error would crash the process.
  server.on('error', () => {})
  return {
    address: { ...at, port: (server.address() as { port: number }).port },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
        endHandshakes?.()
      }),
  }
}

function requestOf(incoming: IncomingMessage, response: ServerResponse, lease: BodyLease): HttpRequest {
  const { method = 'GET', url = '/', headers, socket } = incoming
  const queryAt = url.includes('?') ? url.indexOf('?') : url.length
  let signal: AbortSignal | undefined
  return {
    method,
    pathname: url.slice(0, queryAt),
    query: new URLSearchParams(url.slice(queryAt + 1)),
    headers,
    remote: { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 },
    json: (maxBytes, parse) => readJsonBody(incoming, maxBytes, lease, parse),
    get signal() {
      signal ??= socket.destroyed ? AbortSignal.abort() : signalOfClose(response)
      return signal
    },
  }
}

function signalOfClose(response: ServerResponse): AbortSignal {
  const closed = new AbortController()
  response.once('close', () => closed.abort())
  return closed.signal
}

async function send(reply: Reply, request: HttpRequest, response: ServerResponse): Promise<void> {
  const { status = 200, type, body } = reply
  const headers = { 'content-type': type, 'x-content-type-options': 'nosniff', ...reply.headers }
  if (typeof body === 'string' || ArrayBuffer.isView(body)) {
    response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) }).end(body)
    return
  }
  response.writeHead(status, headers).flushHeaders()
  if (request.method !== 'HEAD') {
    const { signal } = request
    for await (const part of body) if (!response.write(part)) await once(response, 'drain', { signal })
  }
  response.end()
}
