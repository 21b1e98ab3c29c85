// The records of all rows, and their schemas.
import { appendFileSync, existsSync } from 'node:fs'
import { join } from 'node:path'

/** Has about 150 bytes as JSON. */
export const orderOf = (id: number) => ({
  id,
  customer: `customer-${id % 9973}`,
  address: `${id % 800} Long Street, Müllheim`,
  price: (1999 + (id % 5000)) / 100,
  isPaid: id % 3 > 0,
  items: [`lamp-${id % 97}`, `desk-${id % 89}`],
})

const AVRO_TYPES = {
  id: 'int',
  customer: 'string',
  address: 'string',
  price: 'double',
  isPaid: 'boolean',
  items: { type: 'array', items: 'string' },
}

export const SCHEMAS = {
  Protobuf: `syntax = "proto3";
    message Order {
      int32 id = 1; string customer = 2; string address = 3; double price = 4; bool isPaid = 5; repeated string items = 6;
    }`,
  Avro: JSON.stringify({
    type: 'record',
    name: 'Order',
    fields: Object.entries(AVRO_TYPES).map(([name, type]) => ({ name, type })),
  }),
}

export const KEYS = 10_000

/** Returns the path of a file with one order in each line. A key is followed by `|`. Beyond 100,000 the orders repeat. */
export function ordersFile(folder: string, count: number, hasKeys = false): string {
  const path = join(folder, `orders-${count}-${hasKeys}`)
  if (existsSync(path)) return path
  const lineOf = (id: number) => `${hasKeys ? `order-${id % KEYS}|` : ''}${JSON.stringify(orderOf(id))}\n`
  const block = Buffer.from(Array.from({ length: Math.min(count, 100_000) }, (_, id) => lineOf(id)).join(''))
  for (let from = 0; from < count; from += 100_000) appendFileSync(path, block)
  return path
}
