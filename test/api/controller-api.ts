import { type ApiKey, type ApiOf, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { decodeRequestHeader, encodeRequest } from '../../protocol/frame.ts'
import { ResponseHeader, responseHeaderVersion } from '../../protocol/header.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { Dispatcher } from '../../src/api/dispatch/dispatcher.ts'
import type { Services } from '../../src/api/services.ts'
import { buffersOf } from '../../src/base/chunks.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { ANONYMOUS } from '../../src/security/principal.ts'
import { controllerOver, ImmediateLog } from '../controller/harness.ts'

const connection = { listener: 'CONTROLLER', remote: { host: '127.0.0.1', port: 1 }, principal: ANONYMOUS }

/**
 * Returns a controller's request handlers for a test, which calls them with encoded requests. `image` is the cluster
 * metadata with which the controller starts.
 */
export function controllerApi(image: MetadataImage, { active = true, voterIds = [1] } = {}) {
  const controller = controllerOver(new ImmediateLog(), { image, voterIds: () => voterIds })
  const services = {
    logger: silentLogger,
    isActiveController: () => active,
    get controller() {
      if (!active) throw new ProtocolError(ErrorCode.NOT_CONTROLLER)
      return controller
    },
  } as unknown as Services
  const api = new Dispatcher(services, 'controller')
  const send = async <Key extends ApiKey>(
    key: Key,
    version: number,
    body: ApiOf<Key>['request']['Input'],
  ): Promise<ApiOf<Key>['response']['T']> => {
    const definition = apiByKey(key)
    const frame = Buffer.concat(encodeRequest(definition, version, 7, 'broker', body as never)).subarray(4)
    const { body: rest } = decodeRequestHeader(frame)
    const header = { apiKey: key, apiVersion: version, correlationId: 7, clientId: 'broker' }
    const reply = await api.dispatch({ header, body: rest, frame, bytes: frame.length, connection, release() {} })
    if (reply.kind !== 'reply') throw new Error(`the controller gave ${reply.kind}`)
    const reader = new Reader(Buffer.concat(buffersOf(reply.chunks)))
    ResponseHeader.decode(reader, responseHeaderVersion(key, version)!)
    return definition.response.decode(reader, version) as ApiOf<Key>['response']['T']
  }
  const range = (key: ApiKey) => api.served.find(({ apiKey }) => apiKey === key)!
  const versionsOf = (key: ApiKey): number[] => {
    const { minVersion, maxVersion } = range(key)
    return Array.from({ length: maxVersion - minVersion + 1 }, (_, index) => minVersion + index)
  }
  return { send, controller, versionsOf }
}

/** Returns whether a broker serves this API to its clients. */
export const isServedToClients = (key: ApiKey): boolean =>
  new Dispatcher({ logger: silentLogger } as unknown as Services, 'broker').served.some(({ apiKey }) => apiKey === key)
