import type { ShownRecord } from '../../answers.ts'
import { call, topicPath } from '../api.ts'
import { toastError } from '../parts/toasts.tsx'
import { placeOf } from './search.ts'

const RECORDS_PER_REQUEST = 1000

/** Saves whole records as lines of JSON, in the order of their partitions, as `odradek produce --json` reads them. */
export async function download(topic: string, records: readonly ShownRecord[]): Promise<void> {
  const places = records.toSorted((one, other) => one.partition - other.partition || one.offset - other.offset)
  const lines: string[] = []
  try {
    while (lines.length < places.length) {
      const body = {
        places: places
          .slice(lines.length, lines.length + RECORDS_PER_REQUEST)
          .map(placeOf)
          .join(),
      }
      const whole = await call<object[]>('POST', topicPath(topic, '/download'), body)
      lines.push(...whole.map((record) => `${JSON.stringify(record)}\n`))
    }
  } catch (error) {
    return toastError(error)
  }
  const href = URL.createObjectURL(new Blob(lines, { type: 'application/octet-stream' }))
  Object.assign(document.createElement('a'), { href, download: `${topic}.jsonl` }).click()
  URL.revokeObjectURL(href)
}
