import type { DescriptorProto, EnumDescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { shortened, shown } from '../json.ts'
import { SchemaError } from '../schema.ts'
import { DeclarationError, inScope } from './descriptors.ts'
import { IDENTIFIER } from './tokens.ts'

export const MAX_NAME_LENGTH = 1000
const MAX_PACKAGE_PARTS = 32

export type Declaration =
  | { readonly kind: 'message'; readonly message: DescriptorProto }
  | { readonly kind: 'enum'; readonly values: ReadonlySet<string> }
  | { readonly kind: 'package' | 'service' | 'extension' | 'member' }

/** Holds the declarations of a `.proto` file and its imported files, keyed by fully qualified name. */
export class Declarations {
  readonly #all = new Map<string, Declaration & { readonly files: Set<string> }>()

  add(file: FileDescriptorProto): void {
    const parts = file.package === '' ? [] : file.package.split('.')
    if (parts.length > MAX_PACKAGE_PARTS) throw new SchemaError(`the package has more than ${MAX_PACKAGE_PARTS} parts`)
    const declare = (scope: string, name: string, declaration: Declaration) =>
      this.#declare(file.name, scope, name, declaration)
    const addEnum = (scope: string, { name, value }: EnumDescriptorProto) => {
      declare(scope, name, { kind: 'enum', values: new Set(value.map((each) => each.name)) })
      // As in C++, enum constants belong to the scope that contains the enum.
      for (const each of value) declare(scope, each.name, { kind: 'member' })
    }
    const addAll = (scope: string, messages: DescriptorProto[], parent: DescriptorProto | FileDescriptorProto) => {
      for (const message of messages) {
        const name = declare(scope, message.name, { kind: 'message', message })
        for (const member of [...message.field, ...message.oneofDecl]) declare(name, member.name, { kind: 'member' })
        addAll(name, message.nestedType, message)
      }
      for (const type of parent.enumType) addEnum(scope, type)
      for (const { name } of parent.extension) declare(scope, name, { kind: 'extension' })
    }
    parts.reduce((scope, part) => declare(scope, part, { kind: 'package' }), '')
    addAll(file.package, file.messageType, file)
    for (const { name, method } of file.service) {
      const service = declare(file.package, name, { kind: 'service' })
      for (const each of method) declare(service, each.name, { kind: 'member' })
    }
  }

  #declare(file: string, scope: string, name: string, declaration: Declaration): string {
    if (!IDENTIFIER.test(name)) throw new SchemaError(`${shown(name)} is not a name`)
    const full = inScope(scope, name)
    if (full.length > MAX_NAME_LENGTH)
      throw new SchemaError(`the name ${shortened(full)} has more than ${MAX_NAME_LENGTH} characters`)
    const known = this.#all.get(full)
    if (known === undefined) this.#all.set(full, { ...declaration, files: new Set([file]) })
    else if (known.kind === 'package' && declaration.kind === 'package') known.files.add(file)
    else
      throw new DeclarationError(
        full,
        `${full} is declared twice${known.files.has(file) ? '' : `, also in ${[...known.files][0]}`}`,
      )
    return full
  }

  /** Returns the file that declares a name, whether or not the schema imports that file. */
  fileOf(fullName: string): string | undefined {
    return [...(this.#all.get(fullName)?.files ?? [])][0]
  }

  /** Returns the names that these files declare. */
  of(files: ReadonlySet<string>): Names {
    return new Names((name) => {
      const found = this.#all.get(name)
      for (const file of found?.files ?? []) if (files.has(file)) return found
      return undefined
    })
  }
}

/** Looks up and resolves the declared names that are visible in one `.proto` file. */
export class Names {
  readonly get: (fullName: string) => Declaration | undefined

  constructor(get: (fullName: string) => Declaration | undefined) {
    this.get = get
  }

  /**
   * Resolves a name that is used in `scope` to a fully qualified name. As in protoc, a dotted name such as `A.B` is
   * looked up only in the innermost scope that declares `A`.
   */
  resolve(name: string, scope: string, wanted: 'type' | 'extension' = 'type'): string | undefined {
    const isWanted = (full: string) => {
      const kind = this.get(full)?.kind
      return wanted === 'type' ? kind === 'message' || kind === 'enum' : kind === wanted
    }
    if (name.startsWith('.')) return isWanted(name.slice(1)) ? name.slice(1) : undefined
    if (name.length > MAX_NAME_LENGTH) return undefined
    const first = name.split('.', 1)[0]!
    for (let outer = scope; ; outer = outer.slice(0, Math.max(outer.lastIndexOf('.'), 0))) {
      const kind = this.get(inScope(outer, first))?.kind
      if (kind !== undefined && isWanted(inScope(outer, name))) return inScope(outer, name)
      const hides = first !== name && kind !== undefined && kind !== 'member' && kind !== 'extension'
      if (hides || outer === '') return undefined
    }
  }

  /**
   * Returns a short name that resolves to `fullName` when it is used in `scope`. The name of a type from another
   * package keeps its package prefix.
   */
  relative(fullName: string, scope: string, wanted: 'type' | 'extension' = 'type'): string {
    const [parts, outer] = [fullName.split('.'), scope.split('.')]
    let shared = 0
    while (shared < parts.length - 1 && parts[shared] === outer[shared]) shared++
    const isForeign = this.get(parts.slice(0, shared + 1).join('.'))?.kind === 'package'
    const isOuter = this.get(outer.slice(0, shared + 1).join('.'))?.kind === 'package'
    const candidates = isForeign || isOuter ? [fullName] : [parts.slice(shared).join('.'), fullName]
    return candidates.find((name) => this.resolve(name, scope, wanted) === fullName) ?? `.${fullName}`
  }
}
