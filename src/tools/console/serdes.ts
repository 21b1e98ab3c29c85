import type { SchemaLookup } from '../../registry/records/lookup.ts'
import type { PlainFormat } from '../records/format-types.ts'
import { Serdes } from '../records/serdes.ts'
import { type StatedFormats, statedOf } from '../records/stated-formats.ts'

/** Returns what the console, `trace` and `watch` decode by. People read them, so Avro's times are text. */
export const serdesOf = (formats: StatedFormats, lookup: SchemaLookup | undefined): Serdes =>
  new Serdes(formats, lookup, { timesAsText: true })

/** Overrules the formats of one topic with those that the user has chosen for a view. */
export function viewedAs(serdes: Serdes, topic: string, key?: PlainFormat, value?: PlainFormat): Serdes {
  if (key === undefined && value === undefined) return serdes
  const stated = statedOf(serdes.formats, topic)
  return serdesOf(
    new Map([[topic, { ...stated, key: key ?? stated.key, value: value ?? stated.value }]]),
    serdes.lookup,
  )
}
