import type { Test } from 'tap'
import { type BrokerOptions, startBroker } from '../../src/entry/library/start-broker.ts'

/**
 * Returns an Avro record schema with one string field for each name in `fields`. A field gets a default value if its
 * name ends with `?`.
 */
export const record = (name: string, ...fields: string[]): string =>
  JSON.stringify({
    type: 'record',
    name,
    fields: fields.map((field) =>
      field.endsWith('?') ? { name: field.slice(0, -1), type: 'string', default: '' } : { name: field, type: 'string' },
    ),
  })

/**
 * Returns functions that send requests to the schema registry at `url`. A `request` argument holds the HTTP method and
 * the path, such as `POST /subjects/a`.
 */
export function registryAt(url: string) {
  const send = async (request: string, body?: unknown, headers: Record<string, string> = {}) => {
    const [method, path] = request.split(' ') as [string, string]
    const sent = typeof body === 'string' ? body : JSON.stringify(body)
    const response = await fetch(url + path, { method, headers, ...(body !== undefined && { body: sent }) })
    return { status: response.status, json: JSON.parse(await response.text()) }
  }
  const ask = async (...request: Parameters<typeof send>) => (await send(...request)).json
  return {
    url,
    send,
    ask,
    codeOf: async (...request: Parameters<typeof send>): Promise<number> => (await ask(...request)).error_code,
    register: (subject: string, schema: string, more: object = {}) =>
      ask(`POST /subjects/${encodeURIComponent(subject)}/versions`, { schema, ...more }),
  }
}

export async function startRegistry(t: Test, options: BrokerOptions = {}) {
  const broker = await startBroker({ schemaRegistry: true, ...options })
  t.teardown(() => broker.stop())
  return { broker, ...registryAt(broker.schemaRegistryUrl!) }
}
