import type { ShownRecord } from '../../answers.ts'
import { call, topicPath } from '../api.ts'
import { counted } from '../format.ts'
import { toast, toastError } from '../parts/toasts.tsx'
import { inLogOrder, isUncommitted, placeOf } from './search.ts'

const RECORDS_PER_REQUEST = 1000

/**
 * Downloads the given records, untruncated, as a file of JSON lines that `odradek produce --json` can read. The records
 * of each partition keep their order. The file does not mark records of aborted or open transactions, so a notification
 * tells the user if the file contains any.
 *
 * @param leftOut the number of listed records that are not saved, since their transactions are not committed
 */
export async function download(topic: string, records: readonly ShownRecord[], leftOut = 0): Promise<void> {
  const places = inLogOrder(records)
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
  const included = records.filter(isUncommitted).length
  const uncommitted = (count: number) => `${counted(count, 'record')} that read_committed consumers do not get`
  if (included > 0) toast(`The file has ${uncommitted(included)}. Its lines do not mark such records.`)
  if (leftOut > 0) toast(`The file leaves out ${uncommitted(leftOut)}. Select a record to download it anyway.`)
}
