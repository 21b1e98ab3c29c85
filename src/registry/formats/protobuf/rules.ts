import type { DescField, DescFile, DescMessage, DescOneof, Registry } from '@bufbuild/protobuf'
import type { Budget } from '../limits.ts'
import type { Incompatibility } from '../schema.ts'
import { SCALAR_NAMES } from './descriptors.ts'
import { REQUIRED } from './wire.ts'

/** Groups of scalar types that are compatible on the wire, so that a field may change its type within a group. */
const FAMILIES = [
  ['int32', 'uint32', 'int64', 'uint64', 'bool', 'enum'],
  ['sint32', 'sint64'],
  ['fixed32', 'sfixed32'],
  ['fixed64', 'sfixed64'],
  ['string', 'bytes'],
]

interface Side {
  readonly file: DescFile
  readonly registry: Registry
}

/**
 * The type of a single value in a Protobuf field. For example, a `repeated string` field has the value type `string`. A
 * map field has two such types: one for its keys and one for its values.
 */
interface ValueType {
  readonly scalar?: number | undefined
  readonly message?: DescMessage | undefined
}

/**
 * Returns the incompatibilities between a reader's and a writer's schema, following the section "Updating A Message
 * Type" of Protobuf's language guide. Messages are matched by name, and fields by number.
 */
export function updateProblems(reader: Side, writer: Side, budget: Budget): Incompatibility[] {
  const [readerPackage, writerPackage] = [reader.file.proto.package, writer.file.proto.package]
  if (readerPackage !== writerPackage) {
    const reason = `the reader's package is "${readerPackage}", the writer's is "${writerPackage}"`
    return [{ code: 'PACKAGE_CHANGED', path: 'package', reason }]
  }
  return new Update(writer.file, budget).problems(reader.registry)
}

class Update {
  readonly #budget: Budget
  readonly #problems: Incompatibility[] = []
  /**
   * The message types of the writer's schema that need checking. Each is compared with the type of the same name in the
   * reader's schema. The set starts with the top-level types, and grows as the comparison finds nested and imported
   * ones.
   */
  readonly #messages: Set<DescMessage>
  readonly #file: DescFile

  constructor(file: DescFile, budget: Budget) {
    this.#budget = budget
    this.#file = file
    this.#messages = new Set(file.messages)
  }

  problems(readers: Registry): Incompatibility[] {
    for (const writer of this.#messages) {
      const reader = readers.getMessage(writer.typeName)
      if (reader === undefined) this.#add('MESSAGE_REMOVED', writer.typeName, "the reader lacks the writer's message")
      else this.#message(reader, writer)
    }
    return this.#problems
  }

  #add(code: string, path: string, reason: string): void {
    this.#problems.push({ code, path, reason })
  }

  #message(reader: DescMessage, writer: DescMessage): void {
    this.#budget.spend(1 + reader.fields.length + writer.fields.length)
    if (writer.file === this.#file) for (const nested of writer.nestedMessages) this.#messages.add(nested)
    const [read, written] = [byNumber(reader), byNumber(writer)]
    for (const field of reader.fields) {
      const old = written.get(field.number)
      if (field.presence === REQUIRED && old?.presence !== REQUIRED)
        this.#add('REQUIRED_FIELD_ADDED', pathOf(field), 'the reader requires the field, and the writer does not')
      if (old !== undefined) this.#field(field, old)
    }
    const oneofs = new Set(reader.oneofs.map(({ name }) => name))
    for (const old of writer.fields) {
      const field = read.get(old.number)
      if (old.presence === REQUIRED && field === undefined)
        this.#add('REQUIRED_FIELD_REMOVED', pathOf(old), "the reader lacks the writer's required field")
      if (old.oneof !== undefined && oneofs.has(old.oneof.name) && field?.oneof?.name !== old.oneof.name)
        this.#add('ONEOF_FIELD_REMOVED', pathOf(old), `the reader's oneof ${old.oneof.name} lacks the writer's field`)
    }
    const oldOneofs = new Set(writer.oneofs.map(({ name }) => name))
    for (const oneof of reader.oneofs) this.#oneof(oneof, written, oldOneofs.has(oneof.name))
  }

  /**
   * Reports fields that the reader's schema has moved into a oneof. The writer may set several of these fields at once,
   * but the reader would keep only one.
   */
  #oneof(oneof: DescOneof, written: ReadonlyMap<number, DescField>, existed: boolean): void {
    const known = oneof.fields.flatMap((field) => written.get(field.number) ?? [])
    if (existed) {
      for (const old of known.filter((field) => field.oneof?.name !== oneof.name))
        this.#add(
          'FIELD_MOVED_TO_EXISTING_ONEOF',
          pathOf(old),
          `only the reader has the field in the oneof ${oneof.name}`,
        )
    } else if (new Set(known.map((field) => field.oneof ?? field)).size > 1) {
      const reason = `the writer may set both ${known[0]!.name} and ${known.at(-1)!.name}, the reader's oneof only one`
      this.#add('MULTIPLE_FIELDS_MOVED_TO_ONEOF', pathOf(oneof), reason)
    }
  }

  #field(reader: DescField, writer: DescField): void {
    const path = pathOf(reader)
    if (reader.fieldKind === 'map' || writer.fieldKind === 'map') {
      const [read, written] = [entryOf(reader), entryOf(writer)]
      if (read === undefined || written === undefined)
        this.#add('FIELD_KIND_CHANGED', path, `only the ${read === undefined ? 'writer' : 'reader'} has a map`)
      else for (const index of [0, 1]) this.#type(read[index]!, written[index]!, path)
      return
    }
    if (!this.#type(reader, writer, path)) return
    if (isGroup(reader) !== isGroup(writer)) this.#add('FIELD_KIND_CHANGED', path, 'only one of the fields is a group')
    const isNumeric = reader.message === undefined && !['string', 'bytes'].includes(nameOf(reader))
    if (isNumeric && (reader.fieldKind === 'list') !== (writer.fieldKind === 'list')) {
      const reason = `only the ${reader.fieldKind === 'list' ? 'reader' : 'writer'}'s field of numbers is repeated`
      this.#add('FIELD_NUMERIC_LABEL_CHANGED', path, reason)
    }
  }

  #type(reader: ValueType, writer: ValueType, path: string): boolean {
    const [read, written] = [nameOf(reader), nameOf(writer)]
    if (read === written || FAMILIES.some((family) => family.includes(read) && family.includes(written))) {
      if (writer.message !== undefined) this.#messages.add(writer.message)
      return true
    }
    const messages = [reader, writer].filter(({ message }) => message !== undefined).length
    const code = ['FIELD_SCALAR_KIND_CHANGED', 'FIELD_KIND_CHANGED', 'FIELD_NAMED_TYPE_CHANGED'][messages]!
    this.#add(code, path, `the reader's ${read} cannot read the writer's ${written}`)
    return false
  }
}

const byNumber = ({ fields }: DescMessage) => new Map(fields.map((field) => [field.number, field]))
const pathOf = ({ parent, name }: DescField | DescOneof): string => `${parent.typeName}.${name}`
const isGroup = (field: DescField): boolean => 'delimitedEncoding' in field && field.delimitedEncoding === true

const nameOf = ({ scalar, message }: ValueType): string =>
  message === undefined ? (SCALAR_NAMES.get(scalar ?? 0) ?? 'enum') : `message ${message.typeName}`

/**
 * Returns a map field's key and value types, or undefined if the field is not a map. A field like `repeated Entry`,
 * where `Entry` has just a key and a value, counts as a map because it is encoded the same way.
 */
function entryOf(field: DescField): readonly ValueType[] | undefined {
  if (field.fieldKind === 'map') return [{ scalar: field.mapKey }, field]
  const fields = field.fieldKind === 'list' ? field.message?.fields : undefined
  const isEntry =
    fields?.length === 2 && fields.every((each, index) => each.number === index + 1 && each.fieldKind !== 'list')
  return isEntry ? fields : undefined
}
