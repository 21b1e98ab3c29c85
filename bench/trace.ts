import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { BINARY, withBroker } from './child.ts'
import { fill, RECORDS, timesOf } from './console.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'

/** Batches without the bytes of a key are passed over. A number may be a binary key, so each record is tested. */
const SEARCHES = { key: ['order-1234'], keyInEveryBatch: ['order-'], number: ['1234'], header: ['--header', 'id=paid'] }

/** Measures how long the command `odradek trace` takes for all records of a broker. */
export const trace = ({ rounds }: Settings): Promise<object> =>
  withBroker(async ({ address }) => {
    const order = async (id: number) => Buffer.from(JSON.stringify({ id, state: 'paid', address: `${id} Long Street` }))
    await fill(address, 'orders', order)
    const medianMs: Record<string, number | null> = {}
    for (const [name, args] of Object.entries(SEARCHES)) {
      const run = async () => {
        const { stdout } = await promisify(execFile)(process.execPath, [
          BINARY,
          'trace',
          '-b',
          address,
          '--json',
          ...args,
        ])
        if (JSON.parse(stdout).searched !== RECORDS) throw new Error(`${name}: ${stdout}`)
      }
      medianMs[name] = round(median(await timesOf(rounds, run)), 0)
    }
    return { records: RECORDS, medianMs }
  })
