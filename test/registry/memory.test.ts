import { join } from 'node:path'
import t from 'tap'
import { memoryOf } from '../../src/registry/memory.ts'
import { startRegistry } from './setup.ts'

const LIMIT = 'odradek.schema.registry.max.bytes'
const large = (name: string) => JSON.stringify({ type: 'fixed', name, size: 1, doc: 'x'.repeat(6000) })

t.test(
  'a registry at its memory limit refuses new schemas, and still loads its stored data after the limit is lowered',
  async (t) => {
    const dataDir = join(t.testdir(), 'data')
    const first = await startRegistry(t, { dataDir, config: { [LIMIT]: 20_000 } })
    for (const name of ['a', 'b']) await first.register(name, large(name))
    const full = { error_code: 42209, message: /is full: .* odradek\.schema\.registry\.max\.bytes is \d+/ }
    t.match(await first.register('c', large('c')), full)
    await first.broker.stop()

    const { ask, register, broker } = await startRegistry(t, { dataDir, config: { [LIMIT]: 10_000 } })
    t.match(await register('b', large('b')), { id: 2 }, 'a schema that the subject has is still answered')
    t.match(await ask('PUT /config/a', { compatibility: 'NONE' }), full)
    t.match(await ask('PUT /mode/c', { mode: 'IMPORT' }), full)
    t.same(await ask('PUT /config', { compatibility: 'FULL' }), { compatibility: 'FULL' })
    for (const name of ['a', 'b']) await ask(`DELETE /subjects/${name}`)
    t.match(await register('c', large('c')), full, 'soft-deleted schemas count')
    for (const name of ['a', 'b']) await ask(`DELETE /subjects/${name}?permanent=true`)
    t.match(await register('c', large('c')), { id: 3 })
    await broker.stop()
  },
)

t.test(
  'the memory use of a string is estimated at two bytes per character if the string has a character outside of Latin-1',
  async (t) => {
    t.equal(memoryOf('€'.padEnd(1000)) - memoryOf('ä'.padEnd(1000)), 1000)
  },
)
