import type { DescMessage, Message, Registry } from '@bufbuild/protobuf'
import { shortened } from '../json.ts'
import { SchemaError } from '../schema.ts'
import { inScope, type OptionStatement } from './descriptors.ts'
import { pb } from './library.ts'
import type { Names } from './names.ts'

// This file parses and prints options by way of Protobuf's text format, which the library Protobuf-ES supports. For
// example, the option `(a).b = 1` becomes `[a] { b: 1 }` in the text format.

export const isCustom = ({ name, value }: OptionStatement): boolean =>
  name.some((part) => part.startsWith('(')) || (value.startsWith('{') && value.includes('['))

/** The extension declarations that are needed to read and print custom options. */
export interface Extensions {
  readonly registry: Registry
  readonly names: Names
  readonly package: string
}

export function applyOption(option: OptionStatement, extensions?: Extensions): void {
  const { owner, schema } = option
  const invalid = (problem: string) =>
    new SchemaError(`line ${option.line}: the option ${shortened(option.name.join('.'))} ${problem}`)
  const parts = option.name.map((part) => {
    if (!part.startsWith('(')) return part
    const full = extensions?.names.resolve(part.slice(1, -1), inScope(extensions.package, option.scope), 'extension')
    if (full === undefined) throw invalid('is unknown; import the file that declares it')
    return `[${full}]`
  })
  const text = `${parts.join(' { ')}: ${option.value}${' }'.repeat(parts.length - 1)}`
  try {
    const bytes = pb().toBinary(schema, pb().fromText(schema, text, { registry: extensions?.registry }))
    owner.options = pb().mergeFromBinary(schema, owner.options ?? pb().create(schema), bytes)
  } catch (cause) {
    throw invalid(`is not valid: ${shortened((cause as Error).message, 200)}`)
  }
}

/** Prints each option as `name = value`. The order of the result does not depend on the order in the source text. */
export function printOptions(
  schema: DescMessage,
  options: Message | undefined,
  registry: Registry,
  extensionName: (fullName: string) => string,
): string[] {
  if (options === undefined) return []
  const text = pb().toText(schema, options, { registry }).trimEnd()
  if (text === '') return []
  return text.split(/\n(?=[^ }])/).map((statement) => {
    const end = statement.search(/[: ]/)
    const name = statement.slice(0, end).replace(/^\[(.*)\]$/, (_, full: string) => `(${extensionName(full)})`)
    return `${name} = ${statement
      .slice(end + 1)
      .trimStart()
      .replace(/\n */g, ' ')}`
  })
}
