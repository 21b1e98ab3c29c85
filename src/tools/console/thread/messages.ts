import type { TlsContext } from '../../../base/network.ts'
import type { Fields, InputOf } from '../../../http/fields.ts'
import type { Login } from '../../../http/guards.ts'
import type { SchemaLookup } from '../../../registry/records/lookup.ts'
import type { StatedFormats } from '../../records/stated-formats.ts'
import type { OwnListener } from '../own-target.ts'

export interface ThreadData {
  readonly listener: OwnListener
  readonly hasTls: boolean
  readonly hasRegistry: boolean
  readonly formats: StatedFormats
  readonly memoryBytes: number
}

/**
 * An HTTP request that the main thread passes to the worker thread. The main thread has already authenticated the user
 * and validated the request's input. The brokers check the user's ACLs when the worker thread sends its Kafka requests.
 */
export interface RouteRequest {
  readonly path: string
  /** The `{topic}` parameter of the path. */
  readonly topic?: string
  readonly input: InputOf<Fields>
  readonly login: Login | undefined
  /** The SASL mechanism with which the main thread has logged the user in. */
  readonly mechanism?: string | undefined
}

/**
 * A message from the worker thread that asks the main thread to call a `SchemaLookup` method, which queries the schema
 * registry.
 */
export interface SchemaQuestion {
  readonly method: keyof SchemaLookup
  readonly args: readonly unknown[]
}

export interface ToThread extends RouteRequest {
  /** The TLS settings. They are sent with each message, since a node may reload its key store and trust store. */
  readonly tls: { readonly context: TlsContext; readonly checksHostName: boolean } | undefined
  readonly metadataVersion: number
}
