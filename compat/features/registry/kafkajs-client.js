import { readFileSync } from 'node:fs'
import { SchemaRegistry } from '@kafkajs/confluent-schema-registry'

const registry = () => new SchemaRegistry({ host: process.env.SCHEMA_REGISTRY_URL })

export async function encode({ type, extension, reference, topic, version }, order) {
  const file = (name) => readFileSync(`schemas/${name}.${extension}`, 'utf8')
  const subject = `${topic}-customer`
  await registry().register({ type, schema: file('customer') }, { subject })
  const references = [{ name: reference, subject, version: 1 }]
  const schema = { type, schema: file(`order-${version}`), references }
  const { id } = await registry().register(schema, { subject: `${topic}-value` })
  // Use a new registry client for each record. A new client has an empty cache, so it must fetch the schema.
  const value = await registry().encode(id, order)
  // In a Protobuf value, other clients expect a message index after the schema id. The index says which message type of
  // the schema the value has. This client omits the index, so the next line inserts it.
  return type === 'PROTOBUF' ? Buffer.concat([value.subarray(0, 5), Buffer.of(0), value.subarray(5)]) : value
}

export const statusOf = (error) => error.status ?? String(error)

export const decode = (_type, _topic, value) => registry().decode(value)
