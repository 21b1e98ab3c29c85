// The entry point of the worker thread that runs the console's expensive routes (those marked `readsAll`). The thread
// opens its own Kafka connections.

import { X509Certificate } from 'node:crypto'
import { constants, getPriority, setPriority } from 'node:os'
import { workerData } from 'node:worker_threads'
import { NodeMemory } from '../../../base/budgets/node-memory.ts'
import type { TlsClient } from '../../../base/network.ts'
import { heapLimitBytes } from '../../../base/system/heap.ts'
import { setProcessMemory } from '../../../base/system/memory.ts'
import { maySandboxKill } from '../../../base/system/sandbox.ts'
import { answerCalls } from '../../../base/system/thread.ts'
import type { Reply } from '../../../http/routes.ts'
import { formatHostPort } from '../../../net/listener.ts'
import { peerCheck } from '../../../security/tls/certificate-problems.ts'
import { withNearestTopic } from '../../client/missing-topic.ts'
import { controllerView } from '../controller-view.ts'
import { ownTarget } from '../own-target.ts'
import { answer, failure } from '../replies.ts'
import { ENDPOINTS } from '../routes/index.ts'
import { serdesOf } from '../serdes.ts'
import { Sessions } from '../sessions.ts'
import type { RouteRequest, ThreadData, ToThread } from './messages.ts'
import { parentRegistry } from './parent-registry.ts'

/**
 * Lowers the priority of this thread, so that the broker's thread runs first. This is done only on Linux, because other
 * systems would lower the priority of the whole process.
 */
function lowerPriority(): void {
  if (process.platform !== 'linux' || maySandboxKill()) return
  try {
    setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL))
  } catch {
    // Ignore the error: a sandbox may forbid changing the priority, and the routes work at any priority.
  }
}

/** The newest message from the main thread. It is always set before this thread opens a connection. */
let last: ToThread
const tlsClient: TlsClient = {
  context: () => last.tls!.context,
  get checksHostName() {
    return last.tls!.checksHostName
  },
  // The main thread's certificate check is a function, and a function cannot be sent to a worker thread. So this thread
  // builds the same check from the trusted certificates.
  checkPeer: (...peer) => {
    const trusted = last.tls!.context.trusted?.map((pem) => new X509Certificate(pem))
    return peerCheck(trusted, 'server')(...peer)
  },
}

const { listener, hasTls, hasRegistry, formats, memoryBytes } = workerData as ThreadData
setProcessMemory(new NodeMemory({ bytes: memoryBytes, v8Bytes: heapLimitBytes }))
const target = ownTarget(listener, hasTls ? tlsClient : undefined)
const ownServers = new Set(target.servers.map(formatHostPort))
const sessions = new Sessions({
  ...target,
  // The Kafka client caches the topic list until the metadata changes. The console can see such changes only for
  // brokers in this process. For other brokers, return undefined, which disables the cache.
  metadataVersion: (server) => (ownServers.has(formatHostPort(server)) ? last.metadataVersion : undefined),
})

async function run({ path, topic = '', input, login, mechanism }: RouteRequest): Promise<Reply> {
  if (mechanism !== undefined) sessions.setMechanism(login, mechanism)
  const client = await sessions.clientOf(login)
  const controller = () => sessions.clientOf(login, 'controller').then(controllerView)
  const registry = hasRegistry ? parentRegistry() : undefined
  const serdes = serdesOf(formats, registry?.lookup)
  const topicId = input.topicId as string | undefined
  const call = { client, topic, topicId, registry, serdes, clock: target.system.clock, controller }
  try {
    return await answer(await ENDPOINTS.find((each) => each.readsAll && each.path === path)!.run(call, input, {}))
  } catch (error) {
    throw await withNearestTopic(client, error)
  }
}

lowerPriority()
answerCalls((message: ToThread) => {
  last = message
  return run(message).catch((error: Error) => failure(error, 500))
})
