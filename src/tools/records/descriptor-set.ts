// Reads the FileDescriptorSet that `buf build` and `protoc --descriptor_set_out` write.
import type { DescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { lookAlike } from '../../base/nearest-name.ts'
import { listed } from '../../base/words.ts'
import { shown } from '../../registry/formats/json.ts'
import { MAX_SCHEMA_BYTES } from '../../registry/formats/limits.ts'
import { type SchemaTexts, sizeOf } from '../../registry/formats/parse.ts'
import { builtInFile } from '../../registry/formats/protobuf/built-in.ts'
import { inScope, isMapEntry } from '../../registry/formats/protobuf/descriptors.ts'
import { FILE_NAME } from '../../registry/formats/protobuf/files.ts'
import { pb } from '../../registry/formats/protobuf/library.ts'
import { type Dependency, SchemaError } from '../../registry/formats/schema.ts'
import { isBinary } from './guesses.ts'
import { MISSING_FILE } from './schema-imports.ts'

/** The tag of the field `file` of a set, and that of the field `name` of a file. */
const FIRST_TAG = 0x0a
const ANY_FILE = 'google/protobuf/any.proto'
const OPTIONS_FILE = 'google/protobuf/descriptor.proto'

/** Returns the files of a set, without their custom options. Returns undefined for other bytes, such as text. */
export function descriptorSetOf(bytes: Buffer): readonly FileDescriptorProto[] | undefined {
  if (bytes[0] !== FIRST_TAG) return undefined
  try {
    const { file } = pb().fromBinary(pb().FileDescriptorSetSchema, bytes, { readUnknownFields: false })
    return file.every(({ name }) => name.endsWith('.proto')) ? file : undefined
  } catch (cause) {
    // That tag is also a line end, with which text may begin.
    if (!isBinary(bytes)) return undefined
    throw new SchemaError('the descriptor set is damaged or cut short; build it again', { cause })
  }
}

/** Returns the file that declares a message, with the files that it needs, and the full name of that message. */
export function textsOfSet(set: readonly FileDescriptorProto[], given: string | undefined) {
  const { file, message } = findMessage(set, given)
  const byName = new Map(set.map((one) => [one.name, one]))
  const dependencies: Dependency[] = []
  const names = new Set([...file.dependency, ...file.optionDependency])
  for (const name of names) {
    const found = byName.get(name)
    if (builtInFile(name) && (found === undefined || name.startsWith('google/protobuf/'))) continue
    dependencies.push({ name, text: found === undefined ? MISSING_FILE : textOf(found) })
    for (const next of found ? [...found.dependency, ...found.optionDependency] : []) names.add(next)
  }
  const texts: SchemaTexts = { type: 'PROTOBUF', text: textOf(file), dependencies, isOnlyForData: true }
  const others = names.has(ANY_FILE) ? set.filter((one) => one !== file && !names.has(one.name)) : []
  return { texts: withOthers(texts, file.name, others), message }
}

/** An `Any` may hold a type of any file of the set. They are added as far as the limit of a schema allows. */
function withOthers(texts: SchemaTexts, ownName: string, others: readonly FileDescriptorProto[]): SchemaTexts {
  let leftBytes = MAX_SCHEMA_BYTES - sizeOf(texts)
  const added = others.flatMap((other) => {
    if (other.name === OPTIONS_FILE) return []
    other.dependency = other.dependency.map((name) => (name === ownName ? FILE_NAME : name))
    const text = textOf(other)
    leftBytes -= text.length
    return leftBytes < 0 ? [] : { name: other.name, text }
  })
  const known = new Set([FILE_NAME, ...[...texts.dependencies, ...added].map(({ name }) => name)])
  const imports = new Set(others.flatMap((other) => [...other.dependency, ...other.optionDependency]))
  const missing = [...imports].flatMap((name) => {
    if (known.has(name) || builtInFile(name)) return []
    leftBytes -= MISSING_FILE.length
    return leftBytes < 0 ? [] : { name, text: MISSING_FILE }
  })
  return { ...texts, dependencies: [...texts.dependencies, ...added, ...missing] }
}

function textOf(file: FileDescriptorProto): string {
  file.sourceCodeInfo = undefined
  return Buffer.from(pb().toBinary(pb().FileDescriptorProtoSchema, file)).toString('base64')
}

const namesIn = (messages: readonly DescriptorProto[], scope = ''): string[] =>
  messages.flatMap((one) => {
    const name = inScope(scope, one.name)
    return isMapEntry(one) ? [] : [name, ...namesIn(one.nestedType, name)]
  })

function findMessage(set: readonly FileDescriptorProto[], given: string | undefined) {
  const all = set.flatMap((file) =>
    namesIn(file.messageType).map((short) => ({ file, short, message: inScope(file.package, short) })),
  )
  const own = all.filter(({ file }) => !builtInFile(file.name))
  const exact = all.filter(({ message }) => message === given)
  const found = exact.length > 0 ? exact.slice(0, 1) : own.filter(({ short }) => short === (given ?? short))
  if (found.length === 1) return found[0]!
  // A set lists each file after its imports, so the project's own messages come last.
  if (found.length > 1)
    throw new SchemaError(`name the message, one of ${listed(found.map(({ message }) => message).reverse())}`)
  if (given === undefined) throw new SchemaError('the descriptor set has no message')
  const meant = lookAlike(
    own.flatMap(({ short, message }) => [short, message]),
    given,
  )
  throw new SchemaError(`the descriptor set has no message ${shown(given)}${meant ? `; did you mean "${meant}"?` : ''}`)
}
