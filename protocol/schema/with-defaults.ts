import type { AnyMessage } from './message.ts'
import { defaultOf, isPresent, type Type } from './types.ts'

/**
 * Returns the value that encoding and decoding `body` would give, without copying its bytes: a field that `body` omits,
 * or that the version lacks, has its default.
 */
export const withDefaults = (message: AnyMessage, version: number, body: unknown): unknown =>
  complete(message.struct, version, body)

function complete(type: Type, version: number, value: unknown): unknown {
  if (value === null) return null
  if (type.kind === 'array' && type.element.kind === 'struct')
    return (value as unknown[]).map((element) => complete(type.element, version, element))
  if (type.kind !== 'struct') return value
  const whole: Record<string, unknown> = {}
  for (const [name, spec] of type.fields) {
    const given = isPresent(spec, version) ? (value as Record<string, unknown>)[name] : undefined
    whole[name] = given === undefined ? defaultOf(spec) : complete(spec.type, version, given)
  }
  return whole
}
