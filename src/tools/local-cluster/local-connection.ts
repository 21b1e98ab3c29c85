// Connects the built-in Kafka client to a broker in the same process, without sockets. Odradek's testing API uses these
// connections, so its requests are not affected by logins, injected faults or advertised addresses.
import { type Api, type ApiKey, apiByKey } from '../../../protocol/api/index.ts'
import { ProtocolError } from '../../../protocol/errors.ts'
import type { Message } from '../../../protocol/schema/message.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { giveBack } from '../../base/slabs.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import { Connection, type Transport } from '../client/client.ts'
import { ClientError } from '../client/client-error.ts'
import { TOPIC_CHANGES } from '../client/topic-changes.ts'

/** The time limit for a request that waits for the controller. */
const TIMEOUT_MS = 5000
const CONTROLLER_FOUND_WITHIN_MS = 60_000

const connections = new WeakMap<BrokerPart, Connection>()

/** Returns a connection to a broker of this process. */
export function connectionTo(broker: BrokerPart): Connection {
  if (!connections.has(broker)) connections.set(broker, new Connection(transportTo(broker), TIMEOUT_MS))
  return connections.get(broker)!
}

/** Returns a transport to a broker of this process. Requests that change topics go on to the active controller. */
export function transportTo(broker: BrokerPart): Transport {
  const versions = new Map(broker.servedApis.map((api) => [api.apiKey, [api.minVersion, api.maxVersion] as const]))
  const send = async (key: ApiKey, body: unknown, { version = versions.get(key)![1] } = {}) => {
    const { request, response }: Api = apiByKey(key)
    try {
      const whole = copied(request, version, body)
      const answering = TOPIC_CHANGES.has(key)
        ? broker.askController(key, whole, CONTROLLER_FOUND_WITHIN_MS)
        : broker.call(key, whole, version)
      return copied(response, version, await answering)
    } catch (error) {
      throw error instanceof ProtocolError ? new ClientError(error.message, error.code) : error
    }
  }
  return { versions, send, sendOneWay: send, onClose() {}, close() {} }
}

/**
 * Copies the body of a request or response by encoding and decoding it. In the copy, each field that `body` omits has
 * its default value.
 */
// biome-ignore lint/suspicious/noExplicitAny: a message with any fields
function copied(message: Message<any>, version: number, body: unknown): never {
  const writer = new Writer()
  message.encode(writer, version, body as never)
  const chunks = writer.finish()
  const bytes = Buffer.concat(chunks)
  giveBack(chunks)
  return message.decode(new Reader(bytes), version) as never
}
