import type { System } from '../../base/ports.ts'
import { type Endpoint, endpointsOf } from '../../http/endpoint.ts'
import { HttpError } from '../../http/routes.ts'
import type { Client } from '../client/client.ts'
import type { Serdes } from '../records/serdes.ts'
import type { ControllerView } from './controller-view.ts'
import type { Registry } from './registry.ts'

/** The context object that each route handler of the console receives with a request. */
export interface Call {
  /**
   * The Kafka client for this request. If users log in with SASL, the client authenticates as the requesting user, so
   * that the user's ACLs apply.
   */
  readonly client: Client
  /**
   * The topic name from the `{topic}` parameter of the URL path. Group ids and other names are sent in the query string
   * instead, because they can be strings such as `..`, which a URL path cannot carry.
   */
  readonly topic: string
  /** The id that the request expects this topic to have. `topicOf` checks it. */
  readonly topicId?: string | undefined
  readonly registry: Registry | undefined
  readonly serdes: Serdes
  /** The brokers' clock, which a test can advance. */
  readonly clock: Pick<System['clock'], 'wallMs'>
  /** The SCRAM users from --sasl, which only a broker's own console knows. */
  readonly configuredUsers?: readonly string[] | undefined
  controller(): Promise<ControllerView>
}

export interface RouteOptions {
  /** True for a POST route that changes nothing. Such a route is allowed even if the console is read-only. */
  readonly onlyReads?: boolean
  /**
   * Marks a route as expensive, because it reads all topics or groups, or decodes records. Inside a broker process,
   * expensive routes run on a worker thread (thread/main.ts). On that thread the schema registry is read-only, and the
   * clock shows real time even in tests.
   */
  readonly readsAll?: boolean
}

export type ConsoleEndpoint = Endpoint<Call> & RouteOptions

export const changes = ({ method, onlyReads }: RouteOptions & { readonly method: string }): boolean =>
  method !== 'GET' && !onlyReads

/** Defines a JSON route below /api. */
export const endpoint = endpointsOf<Call, RouteOptions>()

/** Returns the schema registry. @throws HttpError if the console has no registry */
export function registryOf({ registry }: Call): Registry {
  if (registry === undefined) throw new HttpError(501, 'There is no schema registry: start with --schema-registry.')
  return registry
}

export const byName = (one: string, other: string): number => (one < other ? -1 : one > other ? 1 : 0)
