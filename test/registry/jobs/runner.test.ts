import t from 'tap'
import type { TimeSlicer } from '../../../src/base/scheduling/time-slicer.ts'
import { schemaThread } from '../../../src/node/registry/schema-thread.ts'
import type { SchemaTexts } from '../../../src/registry/formats/parse.ts'
import { JobRunner } from '../../../src/registry/jobs/runner.ts'
import { record } from '../setup.ts'

const texts = (type: SchemaTexts['type'], text: string): SchemaTexts => ({ type, text, dependencies: [] })
const wide = texts('AVRO', record('R', ...Array.from({ length: 1000 }, (_, index) => `f${index}`)))

let stepsHere = 0
const slicer = {
  async run(step: () => unknown) {
    stepsHere++
    return step()
  },
} as TimeSlicer
const jobs = new JobRunner(slicer, schemaThread)
const print = (schema: SchemaTexts) => jobs.run('print', { schema, normalize: false }).then(({ text }) => text)

t.test(
  'small Avro schemas are processed on the main thread, while large Avro schemas, JSON schemas and Protobuf schemas go to a worker thread',
  async (t) => {
    t.equal(await print(wide), wide.text)
    t.equal(await print(texts('JSON', '{ }')), '{}')
    t.equal(await print(texts('PROTOBUF', 'message A{}')), 'syntax = "proto2";\n\nmessage A {}\n')
    const small = texts('AVRO', record('R', 'new'))
    t.match(await jobs.run('compare', { schema: small, old: wide, backward: true, forward: false }), {
      backward: [/^R\.new: the reader's field has no default/],
      forward: { length: 0 },
    })
    t.equal(stepsHere, 0)
    t.equal(await print(small), small.text)
    t.equal(stepsHere, 1)
  },
)

t.test(
  'the error for an invalid schema keeps its code and its cause when it comes from the worker thread',
  async (t) => {
    await t.rejects(print(texts('PROTOBUF', 'message {')), {
      code: 42201,
      message: /^Invalid schema: line 1: expected/,
    })
  },
)

t.test(
  'the registry refuses a schema that would exceed the size limit once it is reformatted for storage',
  async (t) => {
    // This schema is below the size limit, but the registry reformats it before storing it. The fields are nested 30
    // levels deep, so their indentation makes the reformatted text exceed the limit.
    const fields = Array.from({ length: 1000 }, (_, at) => `int32 ${`f${at}`.padEnd(930, 'x')}=${at + 1};`).join('')
    const nested = texts('PROTOBUF', `syntax="proto3";${'message M{'.repeat(30)}${fields}${'}'.repeat(30)}`)
    await t.rejects(print(nested), { code: 42209, message: /bytes when printed; the limit is 1000000/ })
  },
)

t.test(
  'if the worker thread fails, only the schema job that it was running fails, and the next job runs on a new thread',
  async (t) => {
    const [failed, next] = [print(texts('XML' as never, '')), print(wide)]
    await t.rejects(failed, /not a constructor/)
    t.equal(await next, wide.text)
  },
)
