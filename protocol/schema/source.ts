import type { Layout } from './message.ts'
import { defaultOf, type FieldSpec, isPresent, type NamedField, type StructType, type Type } from './types.ts'

/**
 * This file has the helpers that build the JavaScript source of generated encoders and decoders. Only names and default
 * values are inserted into that source. `identifier` checks the names, and `literal` checks the values.
 */

/** Returns a field name unchanged if it is safe to insert into generated JavaScript, and throws otherwise. */
export function identifier(name: string): string {
  if (!/^[a-zA-Z][a-zA-Z0-9]*$/.test(name)) throw new Error(`not a valid field name: ${JSON.stringify(name)}`)
  return name
}

/** Formats the default value of a field as a JavaScript expression. The value must be a scalar or null. */
export function literal(value: unknown): string {
  if (typeof value === 'bigint') return `${value}n`
  if (value === null || ['number', 'boolean', 'string'].includes(typeof value)) return JSON.stringify(value)
  throw new Error(`not a scalar default value: ${value}`)
}

/**
 * The base class that collects the generated JavaScript source of one encoder or decoder. The source has one function
 * for each struct type and each array type.
 */
export abstract class Source {
  protected readonly layout: Layout
  readonly #functions: string[] = []
  readonly #names = {
    struct: new Map<Type, string>(),
    array: new Map<Type, string>(),
    isDefault: new Map<Type, string>(),
  }

  constructor(layout: Layout) {
    this.layout = layout
  }

  text(entry: string, direction: string): string {
    const { name, version } = this.layout
    const url = `codec/${identifier(name)}.v${version}.${direction}`
    return ["'use strict'", ...this.#functions, `return ${entry}`, `//# sourceURL=${url}`].join('\n')
  }

  protected get version(): number {
    return this.layout.version
  }

  /**
   * Returns the name of the helper function for this `purpose` and `type`. The function is added to the generated code
   * if it is not there yet. `body` supplies the source text that follows the name: `(params) { ... }`.
   */
  protected function(purpose: 'struct' | 'array' | 'isDefault', type: Type, body: () => string): string {
    const names = this.#names[purpose]
    let name = names.get(type)
    if (name === undefined) {
      name = `${purpose}${names.size}`
      names.set(type, name)
      this.#functions.push(`function ${name}${body()}`)
    }
    return name
  }

  /** Returns the source code of an expression that evaluates to the field's default. */
  protected default(spec: FieldSpec): string {
    if (spec.defaultValue !== undefined) return literal(spec.defaultValue)
    switch (spec.type.kind) {
      case 'array':
        return '[]'
      case 'bytes':
      case 'records':
        return 'EMPTY_BYTES'
      case 'struct':
        return `{ ${spec.type.fields.map(([name, inner]) => `${identifier(name)}: ${this.default(inner)}`).join(', ')} }`
      default:
        return literal(defaultOf(spec))
    }
  }

  protected present(struct: StructType): { ordered: NamedField[]; tagged: NamedField[] } {
    const present = struct.fields.filter(([, spec]) => isPresent(spec, this.version))
    return {
      ordered: present.filter(([, spec]) => spec.tag === undefined),
      tagged: present.filter(([, spec]) => spec.tag !== undefined).sort((a, b) => a[1].tag! - b[1].tag!),
    }
  }

  protected nullable(spec: FieldSpec): boolean {
    return spec.nullableSince <= this.version
  }
}

/**
 * Returns the name of the Reader or Writer method that handles values of this kind. For example, the name for a
 * compact, nullable string is `compactNullableString`.
 */
export function methodName(kind: string, compact: boolean, nullable: boolean): string {
  const name = `${compact ? 'compact-' : ''}${nullable ? 'nullable-' : ''}${kind}`
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
}
