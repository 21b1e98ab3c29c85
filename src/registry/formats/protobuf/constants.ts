import { MAX_DEPTH } from '../limits.ts'
import { SCALAR_NAMES } from './descriptors.ts'
import { escapedBytes, type Tokens } from './tokens.ts'

// This file parses option values in a `.proto` file, such as the `1.5` in `[default = 1.5]`.

const FLOAT = /^(?:inf|nan|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)$/

/**
 * Parses a field's default value, and returns it in the text form that a FieldDescriptorProto stores. `type` is the
 * number of the field's scalar type in `FieldDescriptorProto.Type`, or undefined if the field holds a message or an
 * enum.
 */
export function readDefault(tokens: Tokens, type: number | undefined): string {
  const scalar = SCALAR_NAMES.get(type ?? 0)
  if (scalar === undefined) return tokens.identifier('a constant of the enum')
  if (scalar === 'string') return tokens.bytes().toString()
  if (scalar === 'bytes') return escapedBytes(tokens.bytes())
  if (scalar === 'float' || scalar === 'double') return readFloat(tokens)
  if (scalar === 'bool') {
    if (tokens.current !== 'true' && tokens.current !== 'false') throw tokens.expected('true or false')
    return tokens.next()
  }
  const size = 2n ** BigInt(scalar.slice(-2))
  return String(/^[uf]/.test(scalar) ? tokens.integer(0, size - 1n) : tokens.integer(-size / 2n, size / 2n - 1n))
}

function readFloat(tokens: Tokens): string {
  const sign = tokens.accept('-') ? '-' : ''
  if (tokens.isInteger) return sign + Number(tokens.integer(0, Number.MAX_VALUE))
  if (tokens.current.length > 1000 || !FLOAT.test(tokens.current)) throw tokens.expected('a number')
  const text = tokens.next()
  if (text === 'nan') return text
  return sign + (Number.isFinite(Number(text)) ? Number(text) : 'inf')
}

/**
 * Reads the value of an option, and returns it in Protobuf's text format. `spend` charges each token against the
 * parser's work limit.
 */
export function readOptionValue(tokens: Tokens, spend: () => void): string {
  if (tokens.isString) return `"${escapedBytes(tokens.bytes())}"`
  if (tokens.current !== '{') {
    const sign = tokens.accept('-') ? '-' : ''
    if (!/^(?:\w|\.\d)/.test(tokens.current)) throw tokens.expected('a value')
    return sign + tokens.next()
  }
  let text = ''
  let depth = 0
  do {
    spend()
    const token = tokens.next()
    if (token === '') throw tokens.expected('"}"')
    depth += token === '{' ? 1 : token === '}' ? -1 : 0
    if (depth > MAX_DEPTH) throw tokens.error(`an option nests more than ${MAX_DEPTH} levels deep`)
    text += '-./'.includes(token) || './'.includes(tokens.current) ? token : `${token} `
  } while (depth > 0)
  return text
}
