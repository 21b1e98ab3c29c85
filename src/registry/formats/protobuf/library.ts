import { createRequire } from 'node:module'
import type * as Core from '@bufbuild/protobuf'
import type * as Reflection from '@bufbuild/protobuf/reflect'
import type * as TextFormat from '@bufbuild/protobuf/txtpb'
import type * as Wire from '@bufbuild/protobuf/wire'
import type * as WellKnown from '@bufbuild/protobuf/wkt'

type Library = typeof Core & typeof Reflection & typeof TextFormat & typeof Wire & typeof WellKnown

let library: Library | undefined

/**
 * Returns the library Protobuf-ES, and loads it on the first call. The library interprets descriptors at run time
 * instead of generating code from them.
 */
export function pb(): Library {
  if (library !== undefined) return library
  const require = createRequire(import.meta.url)
  library = Object.assign(
    {},
    ...['', '/reflect', '/txtpb', '/wire', '/wkt'].map((part) => require(`@bufbuild/protobuf${part}`)),
  )
  return library!
}
