import { EncodeError, NotInVersionError } from '../errors.ts'
import { Writer } from '../wire/writer.ts'
import { DecoderSource } from './decoder-source.ts'
import { EncodedArray } from './encoded-array.ts'
import { EncoderSource } from './encoder-source.ts'
import { interpretEncoder } from './interpret.ts'
import type { Decoder, Encoder, Layout } from './message.ts'
import { EMPTY_BYTES } from './types.ts'

/**
 * This file generates encoders and decoders as JavaScript source code. For each version of a message, it generates one
 * function per struct and per array. No other file evaluates generated code, and `source.ts` restricts what that code
 * may contain.
 */

let allowed: boolean | undefined

/** Returns false if Node runs with `--disallow-code-generation-from-strings`. */
export function canGenerateCode(): boolean {
  if (allowed === undefined) {
    try {
      allowed = new Function('return true')() as boolean
    } catch {
      allowed = false
    }
  }
  return allowed
}

export function compileDecoder(layout: Layout): Decoder<unknown> {
  const source = new DecoderSource(layout)
  const entry = source.struct(layout.struct, layout.flexible)
  return evaluate(source.text(entry, 'decode'), { EMPTY_BYTES }) as Decoder<unknown>
}

export function compileEncoder(layout: Layout): Encoder<unknown> {
  const source = new EncoderSource(layout)
  const entry = source.struct(layout.struct, layout.flexible)
  const write = evaluate(source.text(entry, 'encode'), {
    Writer,
    EncodedArray,
    EMPTY_BYTES,
    lengthOf,
    notInVersion,
  }) as Encoder<unknown>
  return (writer, value) => {
    try {
      write(writer, value)
    } catch (error) {
      // The generated encoder does not say which field is invalid. So the value is encoded again with the interpreting
      // encoder, which throws the same error and names the field.
      interpretEncoder(layout)(new Writer(), value)
      throw error
    }
  }
}

function evaluate(source: string, scope: Record<string, unknown>): unknown {
  return new Function(...Object.keys(scope), source)(...Object.values(scope))
}

function notInVersion(field: string, version: number): never {
  throw new NotInVersionError(`version ${version} has no field ${field}`)
}

function lengthOf(value: unknown): number {
  if (!Array.isArray(value)) throw new EncodeError(`${value} is not an array`)
  return value.length
}
