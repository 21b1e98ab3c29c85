// Encodes the cursor of a search: the offsets that remain to be searched. The HTTP client keeps the cursor, so that the
// console needs no state between requests.
import { HttpError } from '../../../http/routes.ts'

/** Encodes rows of whole numbers as text, with colons between numbers and commas between rows: `0:5:9,1:0:4`. */
export const packed = (rows: readonly (readonly number[])[]): string => rows.map((row) => row.join(':')).join()

/**
 * Decodes a text such as `0:5:9,1:0:4` into rows of numbers, and ignores the rows after `maxRows`. Throws HttpError if
 * the text is malformed.
 */
export function unpacked(field: string, text: string, columns: number, maxRows: number): number[][] {
  const rows = text === '' ? [] : text.split(',', maxRows)
  const row = new RegExp(`^\\d{1,16}(?::\\d{1,16}){${columns - 1}}$`)
  const numbers = rows.map((each) => (row.test(each) ? each.split(':').map(Number) : [Number.NaN]))
  if (numbers.every((each) => each.every(Number.isSafeInteger))) return numbers
  throw new HttpError(400, `${field} must be like ${packed([[0, 42, 50].slice(0, columns)])}.`)
}

/** Reads the partition and offset of one record, such as 0:42. */
export function onePlace(place: string): { partition: number; offset: number } {
  const places = unpacked('place', place, 2, 2)
  if (places.length !== 1) throw new HttpError(400, 'place must name one record, such as 0:42.')
  return { partition: places[0]![0]!, offset: places[0]![1]! }
}
