// Writes an `Any` whose type the schema does not import, from the `@type` and the Base64 that decoding has given.
import type { DescMessage, JsonValue, Message, Registry } from '@bufbuild/protobuf'
import type { Any } from '@bufbuild/protobuf/wkt'
import { pb } from './library.ts'

/** The library packs such a value as a BytesValue under the unknown name, and the bytes are unwrapped afterwards. */
export function fromJsonWithUnknownAny(type: DescMessage, json: JsonValue, registry: Registry): Message {
  let wrapped = 0
  const standIn = (typeName: string): DescMessage => {
    wrapped++
    return Object.create(pb().BytesValueSchema, { typeName: { value: typeName } })
  }
  // The library would read the value of a well-known name in the JSON form of that type.
  const getMessage = (name: string) =>
    registry.getMessage(name) ?? (name.startsWith('google.protobuf.') ? undefined : standIn(name))
  const message = pb().fromJson(type, json, { registry: { ...registry, getMessage } })
  const unwrap = (value: unknown): void => {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return
    if (!pb().isMessage(value, pb().AnySchema)) return void Object.values(value).forEach(unwrap)
    const any = value as Any
    if (any.typeUrl === '' || registry.getMessage(any.typeUrl.split('/').at(-1)!) !== undefined) return
    any.value = pb().fromBinary(pb().BytesValueSchema, any.value).value
    wrapped--
  }
  if (wrapped > 0) unwrap(message)
  if (wrapped > 0)
    throw new Error('an Any of a type that the schema does not import cannot be written inside another Any')
  return message
}
