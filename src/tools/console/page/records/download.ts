import type { ShownRecord } from '../../answers.ts'
import { call, topicPath } from '../api.ts'
import { counted } from '../format.ts'
import { toast, toastError } from '../parts/toasts.tsx'
import { inLogOrder, isUncommitted, placeOf, type TopicRef } from './search.ts'

const RECORDS_PER_REQUEST = 1000

export const uncommitted = (count: number): string =>
  `${counted(count, 'record')} that read_committed consumers do not get`

export function save({ name }: TopicRef, parts: BlobPart[]): void {
  const href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }))
  Object.assign(document.createElement('a'), { href, download: `${name}.jsonl` }).click()
  URL.revokeObjectURL(href)
}

/**
 * Downloads the given records, untruncated, as a file of JSON lines that `odradek produce --json` can read. The records
 * of each partition keep their order.
 *
 * @param leftOut how many records of aborted or open transactions the caller has omitted. The user is told this number.
 */
export async function download(topic: TopicRef, records: readonly ShownRecord[], leftOut = 0): Promise<void> {
  const places = inLogOrder(records)
  const lines: string[] = []
  try {
    while (lines.length < places.length) {
      const body = {
        topicId: topic.id,
        places: places
          .slice(lines.length, lines.length + RECORDS_PER_REQUEST)
          .map(placeOf)
          .join(),
      }
      const whole = await call<object[]>('POST', topicPath(topic.name, '/download'), body)
      lines.push(...whole.map((record) => `${JSON.stringify(record)}\n`))
    }
  } catch (error) {
    return toastError(error)
  }
  save(topic, lines)
  // The user may have selected records of aborted or open transactions. In the file they look like any other record, so
  // warn the user.
  const included = records.filter(isUncommitted).length
  if (included > 0) toast(`The file has ${uncommitted(included)}. Its lines do not mark such records.`)
  if (leftOut > 0) toast(`The file leaves out ${uncommitted(leftOut)}. Select a record to download it anyway.`)
}
