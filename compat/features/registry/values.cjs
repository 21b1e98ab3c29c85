// Confluent's serializers for JavaScript, as the program that values-scenarios.js describes.
const { readFileSync } = require('node:fs')
const { createFileRegistry, create, fromBinary, fromJson, toJson } = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema, FileOptionsSchema } = require('@bufbuild/protobuf/wkt')
const confluent = require('@confluentinc/schemaregistry')

const { VALUE } = confluent.SerdeType
const registry = new confluent.SchemaRegistryClient({ baseURLs: [process.env.SCHEMA_REGISTRY_URL] })
const files = fromBinary(FileDescriptorSetSchema, readFileSync('target/basket.pb'))
files.file[0].options = create(FileOptionsSchema, { javaPackage: 'javascript' })
const types = createFileRegistry(files)

// This client leaves an Avro decimal as its bytes. The amounts here are positive, fill 8 bytes and have two places.
const decimalBytes = (text) => Buffer.from(BigInt(text.replace('.', '')).toString(16).padStart(16, '0'), 'hex')
const decimalText = (bytes) => String(bytes.readBigInt64BE()).replace(/\d\d$/, '.$&')

async function encode({ type, topic, schema, message, value }) {
  if (type === 'PROTOBUF') {
    const serializer = new confluent.ProtobufSerializer(registry, VALUE, { autoRegisterSchemas: true })
    serializer.registry.add(types.getMessage(message))
    return serializer.serialize(topic, fromJson(types.getMessage(message), value))
  }
  await registry.register(`${topic}-value`, { schemaType: type, schema })
  const options = { useLatestVersion: true }
  if (type === 'JSON') return new confluent.JsonSerializer(registry, VALUE, options).serialize(topic, value)
  const native =
    typeof value === 'string' ? Buffer.from(value, 'latin1') : { ...value, total: decimalBytes(value.total) }
  return new confluent.AvroSerializer(registry, VALUE, options).serialize(topic, native)
}

async function decode({ type, topic, bytes }) {
  const Deserializer = {
    AVRO: confluent.AvroDeserializer,
    PROTOBUF: confluent.ProtobufDeserializer,
    JSON: confluent.JsonDeserializer,
  }[type]
  const value = await new Deserializer(registry, VALUE, {}).deserialize(topic, Buffer.from(bytes, 'base64'))
  if (type === 'PROTOBUF') return toJson(types.getMessage(value.$typeName), value)
  if (type === 'JSON') return value
  return Buffer.isBuffer(value) ? value.toString('latin1') : { ...value, total: decimalText(value.total) }
}

async function main() {
  const results = []
  for (const each of JSON.parse(process.argv[2]))
    results.push(each.bytes ? await decode(each) : (await encode(each)).toString('base64'))
  console.log(JSON.stringify(results))
}

main()
