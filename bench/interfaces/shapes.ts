// Typed records of three shapes: nested, wide with much text, and mostly numbers. Code is tuned only on the first.
import { orderOf } from './orders.ts'

export type Format = 'Protobuf' | 'Avro'
export type Shape = Readonly<Record<Format, string>> & { valueAt(id: number): object }

const record = (name: string, types: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(types).map(([field, type]) => ({ name: field, type })),
})
const array = (items: unknown) => ({ type: 'array', items })
const uuidOf = (id: number) => `${(0x1000_0000 + id * 977).toString(16)}-4f2a-4c1e-9b7d-3e5a7c9d1f20`

const STATES = ['PLACED', 'PAID', 'SHIPPED']
const PLATFORMS = ['WEB', 'IOS', 'ANDROID']
const EPOCH_MS = 1_780_000_000_000

export const SHAPES = {
  'an order': {
    Protobuf: `syntax = "proto3";
      message Value {
        enum State { PLACED = 0; PAID = 1; SHIPPED = 2; }
        message Item { string sku = 1; int32 quantity = 2; double price = 3; }
        int64 id = 1; string customer = 2; string address = 3; State state = 4; repeated Item items = 5;
      }`,
    Avro: JSON.stringify(
      record('Value', {
        id: 'long',
        customer: 'string',
        address: 'string',
        state: { type: 'enum', name: 'State', symbols: STATES },
        items: array(record('Item', { sku: 'string', quantity: 'int', price: 'double' })),
      }),
    ),
    valueAt(id) {
      const { customer, address, price } = orderOf(id)
      const itemAt = (at: number) => ({ sku: `lamp-${(id + at) % 97}`, quantity: 1 + at, price })
      const items = Array.from({ length: 1 + (id % 5) }, (_, at) => itemAt(at))
      return { id, customer, address, state: STATES[id % 3], items }
    },
  },
  'a page view': {
    Protobuf: `syntax = "proto3";
      message Value {
        enum Platform { WEB = 0; IOS = 1; ANDROID = 2; }
        string event_id = 1; string session_id = 2; optional string user_id = 3; int64 time_ms = 4; Platform platform = 5;
        string url = 6; optional string referrer = 7; string user_agent = 8; bool is_bot = 9; map<string, string> campaign = 10;
      }`,
    Avro: JSON.stringify(
      record('Value', {
        event_id: 'string',
        session_id: 'string',
        user_id: ['null', 'string'],
        time_ms: 'long',
        platform: { type: 'enum', name: 'Platform', symbols: PLATFORMS },
        url: 'string',
        referrer: ['null', 'string'],
        user_agent: 'string',
        is_bot: 'boolean',
        campaign: { type: 'map', values: 'string' },
      }),
    ),
    valueAt: (id) => ({
      event_id: uuidOf(id),
      session_id: uuidOf(id >> 4),
      user_id: id % 3 === 0 ? null : `user-${id % 9973}`,
      time_ms: EPOCH_MS + id * 13,
      platform: PLATFORMS[id % 3],
      url: `https://shop.example/products/${id % 5000}?colour=green`,
      referrer: id % 2 === 0 ? null : 'https://search.example/',
      user_agent: 'Mozilla/5.0 (Android 16; Mobile; rv:140.0) Gecko/20100101 Firefox/140.0',
      is_bot: id % 50 === 0,
      campaign: { source: 'newsletter', name: `spring-${id % 7}` },
    }),
  },
  'a measurement': {
    Protobuf: `syntax = "proto3";
      message Value {
        message Position { double latitude = 1; double longitude = 2; }
        string device = 1; int64 time_ms = 2; Position position = 3; float battery = 4; sint32 signal = 5; repeated double samples = 6;
      }`,
    Avro: JSON.stringify(
      record('Value', {
        device: 'string',
        time_ms: 'long',
        position: record('Position', { latitude: 'double', longitude: 'double' }),
        battery: 'float',
        signal: 'int',
        samples: array('double'),
      }),
    ),
    valueAt: (id) => ({
      device: `sensor-${id % 500}`,
      time_ms: EPOCH_MS + id * 1000,
      position: { latitude: (47_800_000 + id) / 1e6, longitude: (7_630_000 + id * 3) / 1e6 },
      battery: (id % 1000) / 10,
      signal: -40 - (id % 60),
      samples: Array.from({ length: 12 }, (_, at) => ((id * 31 + at * 17) % 4000) / 100),
    }),
  },
} satisfies Record<string, Shape>

export type ShapeName = keyof typeof SHAPES
