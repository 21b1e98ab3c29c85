import { type Api, type ApiKey, apiByKey } from '../../protocol/api/index.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import type { Message } from '../../protocol/schema/message.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import type { System } from '../base/ports.ts'
import { giveBack } from '../base/slabs.ts'
import { Client, type Transport } from '../client/client.ts'
import { ClientError } from '../client/client-error.ts'
import { examine } from '../findings/examine.ts'
import type { Finding } from '../findings/finding.ts'
import type { BrokerPart } from '../node/broker/broker-part.ts'
import type { ClusterView } from './cluster-view.ts'

/** Time for a coordinator to be elected or to load. */
const TIMEOUT_MS = 2000

/** Examines the brokers of this process without sockets, so that neither logins, faults nor advertised addresses matter. */
export async function findingsOf(view: ClusterView, system: System): Promise<Finding[]> {
  const { brokers, image } = view
  const newest = view.nodes().find(({ broker, loader }) => broker && loader.image === image)?.broker ?? brokers[0]!
  const open = async (nodeId: number) => {
    const broker = view.brokers.find((one) => one.nodeId === nodeId)
    if (broker === undefined) throw new ClientError(`Broker ${nodeId} does not run in this process.`)
    return transportTo(broker)
  }
  const { findings } = await examine(Client.over(system, transportTo(newest), open, { timeoutMs: TIMEOUT_MS }))
  return [...findings]
}

function transportTo(broker: BrokerPart): Transport {
  const versions = new Map(broker.servedApis.map((api) => [api.apiKey, [api.minVersion, api.maxVersion] as const]))
  const send = async (key: ApiKey, body: unknown, { version = versions.get(key)![1] } = {}) => {
    const { request, response }: Api = apiByKey(key)
    try {
      return copied(response, version, await broker.call(key, copied(request, version, body), version))
    } catch (error) {
      throw error instanceof ProtocolError ? new ClientError(error.message, error.code) : error
    }
  }
  return { versions, send, sendOneWay: send, onClose() {}, close() {} }
}

/** Returns a message as its receiver would decode it, with all default values. */
// biome-ignore lint/suspicious/noExplicitAny: a message with any fields
function copied(message: Message<any>, version: number, body: unknown): never {
  const writer = new Writer()
  message.encode(writer, version, body as never)
  const chunks = writer.finish()
  const bytes = Buffer.concat(chunks)
  giveBack(chunks)
  return message.decode(new Reader(bytes), version) as never
}
