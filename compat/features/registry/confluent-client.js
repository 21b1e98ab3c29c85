import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

// This file must use the same copy of the Protobuf library as Confluent's client does. The client is a CommonJS module,
// so this file loads both the client and the library with `require`.
const require = createRequire(import.meta.url)
const confluent = require('@confluentinc/schemaregistry')
const { create, createFileRegistry, fromBinary } = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')

const { VALUE } = confluent.SerdeType
const registry = () => new confluent.SchemaRegistryClient({ baseURLs: [process.env.SCHEMA_REGISTRY_URL] })

export async function encode({ type, extension, reference, topic, version }, order) {
  if (type === 'PROTOBUF') return encodeProtobuf(topic, version, order)
  const file = (name) => readFileSync(`schemas/${name}.${extension}`, 'utf8')
  const subject = `${topic}-customer`
  await registry().register(subject, { schemaType: type, schema: file('customer') })
  const references = [{ name: reference, subject, version: 1 }]
  await registry().register(`${topic}-value`, { schemaType: type, schema: file(`order-${version}`), references })
  const Serializer = type === 'AVRO' ? confluent.AvroSerializer : confluent.JsonSerializer
  return new Serializer(registry(), VALUE, { useLatestVersion: true, validate: true }).serialize(topic, order)
}

/** Encodes an order as Protobuf. The serializer registers the descriptors of the message and of its imports. */
function encodeProtobuf(topic, version, order) {
  const files = fromBinary(FileDescriptorSetSchema, readFileSync(`target/order-${version}.pb`))
  const type = createFileRegistry(files).getMessage('shop.Order')
  const serializer = new confluent.ProtobufSerializer(registry(), VALUE, { autoRegisterSchemas: true })
  serializer.registry.add(type)
  return serializer.serialize(topic, create(type, order))
}

export const statusOf = (error) => error.status ?? String(error)

const DESERIALIZERS = {
  AVRO: confluent.AvroDeserializer,
  PROTOBUF: confluent.ProtobufDeserializer,
  JSON: confluent.JsonDeserializer,
}

export async function decode(type, topic, value) {
  const order = await new DESERIALIZERS[type](registry(), VALUE, { validate: true }).deserialize(topic, value)
  return JSON.parse(JSON.stringify(order, (key, part) => (key === '$typeName' ? undefined : part)))
}
