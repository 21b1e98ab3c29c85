import { CommandError } from '../common/command-error.ts'
import { readTextFile } from '../common/text-input.ts'

/** A line of the CSV that kafka-consumer-groups writes with --export and reads with --from-file. */
export interface FileOffset {
  /** The group id, if the line begins with one. A file has this column if several groups were exported together. */
  readonly group: string | undefined
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/**
 * Matches one field of a CSV line. Because spreadsheet programs write such files, the pattern also accepts quoted
 * fields, and semicolons or tabs as separators.
 */
const FIELD = /(?:^|[,;\t])\s*(?:"((?:[^"]|"")*)"|([^,;\t]*))/g

export function readOffsetsCsv(path: string): FileOffset[] {
  const rows = readTextFile(path)
    .split(/\r\n|\n|\r/)
    .flatMap((line, index) => {
      const fields = [...line.matchAll(FIELD)].map(([, quoted, plain]) =>
        (quoted?.replaceAll('""', '"') ?? plain!).trim(),
      )
      while (fields.at(-1) === '') fields.pop()
      if (fields.length === 0 || isHeader(fields, index)) return []
      const [offset, partition, topic, group, ...more] = fields.toReversed()
      if (topic === undefined || topic === '' || more.length > 0 || !isWhole(partition) || !isWhole(offset))
        throw new CommandError(`${path}, line ${index + 1}: write topic,partition,offset; got "${line.trim()}".`)
      return [{ group, topic, partition: Number(partition), offset: Number(offset) }]
    })
  if (rows.length === 0) throw new CommandError(`${path} has no offsets: write topic,partition,offset in each line.`)
  return rows
}

const isHeader = (fields: readonly string[], index: number): boolean =>
  index === 0 && fields.some((field) => /^partition$/i.test(field))

const isWhole = (text: string | undefined): boolean => text !== undefined && /^\d{1,15}$/.test(text)

export function offsetsCsv(
  rows: readonly { group: string; topic: string; partition: number; offset: number }[],
  { withGroup }: { withGroup: boolean },
): string {
  return rows
    .map(({ group, topic, partition, offset }) => {
      const fields = [topic, partition, offset]
      return `${(withGroup ? [quoted(group), ...fields] : fields).join()}\n`
    })
    .join('')
}

const quoted = (text: string): string => (/[",;\s]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text)
