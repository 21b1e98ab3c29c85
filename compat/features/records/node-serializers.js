// An application in Node: kafkajs with the serializers that such applications use.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SchemaRegistry } from '@kafkajs/confluent-schema-registry'
import { decode, encode } from '@msgpack/msgpack'
import avro from 'avsc'
import { Kafka, logLevel } from 'kafkajs'
import { stringify } from 'lossless-json'
import protobuf from 'protobufjs'
import { AVRO, dataOf, KINDS, PROTOS } from './table.js'

const root = new protobuf.Root()
root.resolvePath = (_, path) => join(PROTOS, path)
const Order = root.loadSync('shop/shop.proto').lookupType('shop.Order')

const fixed = (size, name, to = (value) => value) => ({
  encode: (value) => {
    const bytes = Buffer.alloc(size)
    bytes[`write${name}`](to(value))
    return bytes
  },
  decode: (bytes) => bytes[`read${name}`](),
})
const littleLong = fixed(8, 'BigInt64LE', BigInt)
const long = avro.types.LongType.__with({
  fromBuffer: littleLong.decode,
  toBuffer: littleLong.encode,
  fromJSON: BigInt,
  toJSON: Number,
  isValid: (value) => typeof value === 'bigint',
  compare: (one, other) => Number(one - other),
})
const registryOf = ({ broker }) =>
  new SchemaRegistry({ host: broker.schemaRegistryUrl }, { AVRO: { registry: { long } } })

const text = { encode: (value) => Buffer.from(value), decode: String }
const json = { encode: (value) => Buffer.from(stringify(value)), decode: (bytes) => dataOf(String(bytes)) }
const longKey = fixed(8, 'BigInt64BE', BigInt)
const SERIALIZERS = {
  plain: [text, json],
  json: [longKey, json],
  avro: [
    longKey,
    {
      async encode(value, site) {
        const id = await registryOf(site).getRegistryIdBySchema('shop.Order', {
          type: 'AVRO',
          schema: readFileSync(AVRO, 'utf8'),
        })
        return registryOf(site).encode(id, { ...value, at: value.at.getTime() })
      },
      decode: async (bytes, site) => ({ ...(await registryOf(site).decode(bytes)) }),
    },
  ],
  proto: [
    longKey,
    {
      encode({ id, at, ...rest }) {
        const time = { seconds: Math.floor(at / 1000), nanos: (at % 1000) * 1e6 }
        return Buffer.from(Order.encode(Order.fromObject({ ...rest, id: String(id), at: time })).finish())
      },
      decode(bytes) {
        const { at, ...rest } = Order.toObject(Order.decode(bytes), { longs: String })
        return { ...rest, at: at.seconds * 1000 + at.nanos / 1e6 }
      },
    },
  ],
  msgpack: [
    fixed(4, 'Int32BE'),
    {
      encode: (value) => Buffer.from(encode({ ...value, at: value.at.toISOString() }, { useBigInt64: true })),
      decode: (bytes) => decode(bytes, { useBigInt64: true }),
    },
  ],
  numbers: [
    {
      encode: (uuid) => Buffer.from(uuid.replaceAll('-', ''), 'hex'),
      decode: (bytes) => bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    },
    fixed(8, 'DoubleBE'),
  ],
}

const kafkaOf = ({ broker }) => new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING })

export const nodeSerializers = {
  // kafkajs puts the headers of one name together.
  hasNoHeaders: true,
  async write(site, topic, kind) {
    const [ofKey, ofValue] = SERIALIZERS[kind]
    const messages = []
    for (const { key, value } of KINDS[kind].rows)
      messages.push({
        key: ofKey.encode(dataOf(key)),
        value: value === 'null' ? null : await ofValue.encode(dataOf(value), site),
      })
    const producer = kafkaOf(site).producer()
    await producer.connect()
    await producer.send({ topic, messages }).finally(() => producer.disconnect())
  },
  async read(site, topic, kind) {
    const [ofKey, ofValue] = SERIALIZERS[kind]
    const rows = []
    for (const { bytes } of await site.broker.messages(topic))
      rows.push({
        key: stringify(ofKey.decode(bytes.key)),
        value: stringify(bytes.value && (await ofValue.decode(bytes.value, site))),
      })
    return rows
  },
}
