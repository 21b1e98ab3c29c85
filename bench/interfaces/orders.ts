// The plain records, and the files that the rows read.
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

export const KEYS = 10_000

/** Returns the path of a file with one order in each line. A key is followed by `|`. */
export function ordersFile(folder: string, count: number, hasKeys = false): string {
  const lineOf = (id: number) => `${hasKeys ? `order-${id % KEYS}|` : ''}${JSON.stringify(orderOf(id))}`
  return linesFile(join(folder, `orders-${hasKeys}`), count, lineOf)
}

/** Writes the file once, and returns its path. Beyond 100,000 the lines repeat. */
export function linesFile(prefix: string, count: number, lineOf: (id: number) => string): string {
  const path = `${prefix}-${count}`
  if (existsSync(path)) return path
  const block = Buffer.from(Array.from({ length: Math.min(count, 100_000) }, (_, id) => `${lineOf(id)}\n`).join(''))
  for (let from = 0; from < count; from += 100_000) appendFileSync(path, block)
  return path
}
