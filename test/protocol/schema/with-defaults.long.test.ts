import { deepStrictEqual } from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { isOptional, type Type } from '../../../protocol/schema/types.ts'
import { withDefaults } from '../../../protocol/schema/with-defaults.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { allMessages } from '../all-messages.ts'
import { arbitraryMessage } from '../arbitrary.ts'

/** Leaves out each optional field for which `omits` returns true, at every depth. */
function thinned(type: Type, value: unknown, omits: () => boolean): unknown {
  if (value === null) return null
  if (type.kind === 'array') return (value as unknown[]).map((element) => thinned(type.element, element, omits))
  if (type.kind !== 'struct') return value
  const kept = type.fields.filter(([, spec]) => !(isOptional(spec) && omits()))
  const fields = value as Record<string, unknown>
  return Object.fromEntries(kept.map(([name, spec]) => [name, thinned(spec.type, fields[name], omits)]))
}

t.test('every message gets the defaults that the wire gives it', async (t) => {
  for (const message of (await allMessages()).values()) {
    const version = message.newest
    const choices = fc.iterator(fc.boolean(), { minLength: Number.POSITIVE_INFINITY })
    const property = fc.property(arbitraryMessage(message.layout(version)), choices, (whole, omitted) => {
      const body = thinned(message.struct, whole, () => omitted.next().value!)
      const writer = new Writer()
      message.encode(writer, version, body as never)
      const overTheWire = message.decode(new Reader(writer.finishContiguous()), version)
      deepStrictEqual(withDefaults(message, version, body), overTheWire)
    })
    await t.resolves(fc.assert(property, { numRuns: 5 }), message.name)
  }
})
