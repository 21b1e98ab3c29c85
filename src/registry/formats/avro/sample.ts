import { type Json, objectOf } from '../json.ts'
import { MAX_SAMPLE_DEPTH, sampleBudget } from '../tasks.ts'
import { decimalOf, isBigDecimal } from './decimal.ts'
import { TIME_EXAMPLES, timeTypeOf } from './times.ts'
import { type AvroType, nameOf } from './types.ts'
import { isAmbiguous, jsonKindOf } from './unions.ts'
import { isFixedUuid, uuidText } from './uuid.ts'

const EMPTY_VALUES: Readonly<Record<string, Json>> = { boolean: false, number: 0, string: '', object: {} }

/**
 * Returns an example value for an Avro type, in the JSON form that `encodeAvro` accepts. In a recursive type, the
 * recursion is ended with null or an empty collection.
 */
export function avroSample(root: AvroType): Json {
  const budget = sampleBudget()
  const open = new Set<AvroType>()
  const sample = (type: AvroType): Json => {
    budget.enter()
    if (type.kind === 'record') open.add(type)
    const value = bare(type)
    open.delete(type)
    budget.leave()
    return value
  }
  const isOpen = (type: AvroType): boolean => open.has(type) || (type.kind === 'union' && type.branches.every(isOpen))
  const bare = (type: AvroType): Json => {
    const isDeep = open.size > MAX_SAMPLE_DEPTH
    if (type.kind === 'array') return isOpen(type.items) || isDeep ? [] : [sample(type.items)]
    if (type.kind === 'record')
      return objectOf(Array.from(type.fields.values(), (field) => [field.name, sample(field.type)]))
    if (type.kind === 'fixed') budget.spend(type.size)
    if (type.kind !== 'union') return simpleSample(type)
    const branch = type.branches.find((each) => each.kind !== 'null' && !isOpen(each))
    if (branch === undefined || (isDeep && type.branches.some(({ kind }) => kind === 'null'))) return null
    return isAmbiguous(type) ? { [nameOf(branch)]: sample(branch) } : sample(branch)
  }
  return sample(root)
}

function simpleSample(type: AvroType): Json {
  const time = timeTypeOf(type)
  if (time) return TIME_EXAMPLES[time.form]
  if (decimalOf(type) || isBigDecimal(type)) return '0'
  if (isFixedUuid(type)) return uuidText(Buffer.alloc(16))
  if (type.kind === 'enum') return type.symbols[0] ?? ''
  if (type.kind === 'fixed') return '0'.repeat(type.size)
  return EMPTY_VALUES[jsonKindOf(type)] ?? null
}
