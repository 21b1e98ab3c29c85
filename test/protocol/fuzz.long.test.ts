import { deepStrictEqual, ok } from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { DecodeError } from '../../protocol/errors.ts'
import { compileDecoder } from '../../protocol/schema/compile.ts'
import { interpretDecoder } from '../../protocol/schema/interpret.ts'
import type { AnyMessage, Decoder } from '../../protocol/schema/message.ts'
import { MAX_EMPTY_ELEMENTS, Reader } from '../../protocol/wire/reader.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { allMessages, versionsOf } from './all-messages.ts'
import { arbitraryMessage } from './arbitrary.ts'

// Feeds arbitrary bytes to the message decoders, which must either return a value of bounded size or throw DecodeError.
// Each message has a compiled decoder and an interpreted one, and the two must agree.

const RUNS_PER_VERSION = 25

type Outcome = { value: unknown; read: number } | 'DecodeError'

function attempt(decode: Decoder<unknown>, bytes: Buffer): Outcome {
  const reader = new Reader(bytes)
  try {
    return { value: decode(reader), read: reader.position }
  } catch (error) {
    if (error instanceof DecodeError) return 'DecodeError'
    throw error
  }
}

/**
 * Returns the number of array elements and bytes in a decoded value. This measures how much memory the sender has made
 * the decoder allocate.
 */
function weight(value: unknown): number {
  if (Buffer.isBuffer(value) || typeof value === 'string') return value.length
  if (typeof value !== 'object' || value === null) return 0
  const own = Array.isArray(value) ? value.length : 0
  return Object.values(value).reduce((sum: number, inner) => sum + weight(inner), own)
}

/**
 * Generates input for fuzzing a decoder: either random bytes or a corrupted message. A corrupted message has up to four
 * bytes overwritten, and is sometimes truncated.
 */
function hostileBytes(message: AnyMessage, version: number): fc.Arbitrary<Buffer> {
  const valid = arbitraryMessage(message.layout(version)).map((value) => {
    const writer = new Writer()
    message.encode(writer, version, value as never)
    return writer.finishContiguous()
  })
  const change = fc.record({ at: fc.nat(), to: fc.oneof(fc.nat({ max: 255 }), fc.constantFrom(0, 0x7f, 0x80, 0xff)) })
  const mutated = fc.tuple(valid, fc.array(change, { maxLength: 4 }), fc.nat()).map(([bytes, changes, cut]) => {
    const copy = Buffer.from(bytes)
    for (const { at, to } of changes) if (copy.length > 0) copy[at % copy.length] = to
    return cut % 3 === 0 ? copy.subarray(0, cut % (copy.length + 1)) : copy
  })
  const noise = fc.uint8Array({ maxLength: 200 }).map((array) => Buffer.from(array))
  return fc.oneof({ arbitrary: mutated, weight: 4 }, { arbitrary: noise, weight: 1 })
}

async function checkVersion(message: AnyMessage, version: number) {
  const compiled = compileDecoder(message.layout(version))
  const interpreted = interpretDecoder(message.layout(version))
  // A small input must not decode to a huge value. The limit is generous because fields that are absent from the input
  // still get default values.
  const property = fc.property(hostileBytes(message, version), (bytes) => {
    const outcome = attempt(compiled, bytes)
    deepStrictEqual(outcome, attempt(interpreted, bytes))
    if (outcome !== 'DecodeError') ok(weight(outcome.value) <= MAX_EMPTY_ELEMENTS + 60 * (bytes.length + 8))
  })
  await fc.assert(property, { numRuns: RUNS_PER_VERSION })
}

t.test(
  'compiled and interpreted decoders turn damaged bytes into a value of bounded size, or throw DecodeError',
  async (t) => {
    for (const message of (await allMessages()).values()) {
      for (const version of versionsOf(message)) {
        await t.resolves(checkVersion(message, version), `${message.name} v${version}`)
      }
    }
  },
)

t.test(
  'if an array length in a request exceeds the remaining bytes, the decoder throws before it allocates the array',
  async (t) => {
    const { ProduceRequest } = await import('../../protocol/api/00-produce.ts')
    const frame = Buffer.alloc(100)
    frame.writeInt16BE(-1, 0) // The transactional id is null.
    frame.writeInt32BE(0x7fffffff, 8) // The request claims to have 2^31 - 1 topics.
    t.throws(() => ProduceRequest.decode(new Reader(frame), 3), DecodeError)
    frame.writeInt32BE(-1, 8)
    t.throws(() => ProduceRequest.decode(new Reader(frame), 3), DecodeError)
    frame.writeInt32BE(16, 8) // 16 topics need at least 96 bytes, but only 88 bytes remain.
    t.throws(() => ProduceRequest.decode(new Reader(frame), 3), {
      message: 'array of 16 elements does not fit in 88 bytes',
    })
  },
)
