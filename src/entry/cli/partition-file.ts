import { nearestName } from '../../base/nearest-name.ts'
import { CommandError } from './common/command-error.ts'
import { warn } from './common/progress.ts'
import { readJsonFile } from './common/text-input.ts'

/** Validates one field of a partition's entry in a JSON file that lists partitions, such as a reassignment plan. */
export interface FieldRule {
  readonly expected: string
  readonly isOptional?: boolean
  accepts(value: unknown, entry: Readonly<Record<string, unknown>>): boolean
}

export interface FilePartition {
  readonly topic: string
  readonly partition: number
}

const COMMON_FIELDS: Readonly<Record<string, FieldRule>> = {
  topic: { expected: 'the name of a topic', accepts: (value) => typeof value === 'string' && value !== '' },
  partition: {
    expected: 'a whole number from 0',
    accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
  },
}

/**
 * Reads a JSON file that lists partitions, in the format of Apache Kafka's tools: `{"partitions": [{"topic": …,
 * "partition": …, …}]}`.
 * @param problem what to say about a file without this list, such as `is not a plan`
 * @throws CommandError for a missing list, an invalid field or a duplicate partition
 */
export function readPartitionFile<Extra>(
  path: string,
  problem: string,
  extraFields: Readonly<Record<keyof Extra, FieldRule>>,
): (FilePartition & Extra)[] {
  const fields = Object.entries<FieldRule>({ ...COMMON_FIELDS, ...extraFields })
  const { partitions } = (readJsonFile(path) ?? {}) as { partitions?: unknown }
  if (!Array.isArray(partitions)) {
    const entry = fields.flatMap(([name, { isOptional }]) => (isOptional ? [] : `"${name}": …`)).join(', ')
    throw new CommandError(`${path} ${problem}: write {"partitions": [{${entry}}]}.`)
  }
  const seen = new Map<string, number>()
  for (const [index, entry] of partitions.entries()) {
    const where = `${path}, entry ${index + 1} ${JSON.stringify(entry).slice(0, 200)}`
    const wrong = fields.find(
      ([name, { accepts, isOptional }]) =>
        !(isOptional && (entry[name] ?? null) === null) && !accepts(entry?.[name], entry),
    )
    if (wrong !== undefined) throw new CommandError(`${where}: "${wrong[0]}" must be ${wrong[1].expected}.`)
    const key = `${entry.topic}-${entry.partition}`
    if (seen.has(key)) throw new CommandError(`${where}: entry ${seen.get(key)} has the same partition; remove one.`)
    seen.set(key, index + 1)
  }
  const known = fields.map(([name]) => name)
  for (const key of new Set(partitions.flatMap(Object.keys))) if (!known.includes(key)) warnOfKey(path, key, known)
  return partitions
}

function warnOfKey(path: string, key: string, known: readonly string[]): void {
  const meant = nearestName(known, key)
  const advice = meant === undefined ? `The keys are ${known.join(', ')}.` : `Did you mean "${meant}"?`
  warn(`${path}: the key ${JSON.stringify(key)} is unknown, and has no effect. ${advice}`)
}
