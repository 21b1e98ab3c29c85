import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { parseSchema } from '../../../src/registry/formats/parse.ts'
import { checkChanges, checkValidator } from '../../../test/registry/formats/json-schema-pairs.ts'
import { PROTOC_CASES } from '../../../test/registry/formats/protoc-cases.ts'
import { run, scenario } from '../../lib/runner.js'
import { avroPairs } from './avro-pairs.js'
import { checkFile, compiles } from './protoc.js'

const SEED = Number(process.env.PROPERTY_SEED ?? 1)
const LONG = { deadlineMs: 300_000 }

scenario(
  "Avro: 10,000 pairs are judged, printed and read as by Apache Avro's library",
  async ({ note }) => {
    const pairs = [...avroPairs(SEED, 10_000)]
    const input = pairs.map((pair) => `${pair.join('\t')}\n`).join('')
    const java = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xss256k', '-cp', 'target/jars/*', 'AvroJudge.java']
    const lines = execFileSync('java', java, { input, encoding: 'utf8', maxBuffer: 2 ** 29, stdio: 'pipe' })
      .trimEnd()
      .split('\n')
    assert.equal(lines.length, pairs.length)
    const counts = { compatible: 0, values: 0 }
    for (const [index, line] of lines.entries()) {
      const [verdict, printed, hex] = line.split('\t')
      const [reader, writer] = pairs[index].map((schema) => parseSchema({ schema }))
      const isCompatible = reader.incompatibilities(writer).length === 0
      assert.equal(isCompatible, verdict === 'COMPATIBLE', pairs[index].join('\n'))
      assert.equal(writer.text, printed)
      counts.compatible += Number(isCompatible)
      // Values of more than 500 bytes are skipped. A random value of a recursive type may be so large that it exceeds
      // the registry's limits.
      if (hex === '-' || hex.length > 1000) continue
      // Decoding and re-encoding must give back the original bytes. This is trivially true if the whole schema is
      // "bytes", because Odradek passes such values through unchanged, as Confluent's serializers do.
      assert.equal(writer.encode(writer.decode(Buffer.from(hex, 'hex'))).toString('hex'), hex, printed)
      counts.values++
    }
    note(`${counts.compatible} pairs are compatible; ${counts.values} values were read and written again`)
    assert(counts.compatible > 2000 && counts.compatible < 8000 && counts.values > 300)
  },
  LONG,
)

scenario(
  'Protobuf: text goes to a descriptor and back as protoc reads it',
  async ({ note }) => {
    const [options, orders] = ['options', 'orders'].map((name) => readFileSync(`protos/${name}.proto`, 'utf8'))
    checkFile('options.proto', options)
    checkFile('orders.proto', orders, { 'options.proto': options })
    const protoc = realpathSync(execFileSync('sh', ['-c', 'command -v protoc'], { encoding: 'utf8' }).trim())
    const folder = join(protoc, '../../include/google/protobuf')
    const names = readdirSync(folder).filter((name) => name.endsWith('.proto'))
    for (const name of names) checkFile('copy.proto', readFileSync(join(folder, name), 'utf8'))
    note(`2 files of this suite, and ${names.length} that come with protoc`)
  },
  LONG,
)

scenario('Protobuf: the registry objects to the schemas that protoc refuses', async () => {
  // protoc 3.21, which Debian 12 has, does not detect that a field's json_name conflicts with the name of another
  // field. The test case for that conflict is therefore skipped with protoc 3.x.
  const isOld = execFileSync('protoc', ['--version'], { encoding: 'utf8' }).startsWith('libprotoc 3.')
  const cases = PROTOC_CASES.filter(([, objection]) => !isOld || objection !== 'a has the JSON name b too')
  const disagreements = cases.filter(([text, objection]) => compiles(text) !== (objection === 'none'))
  assert.deepEqual(disagreements, [])
})

scenario(
  'JSON Schema: after a compatible change, the values of the old schema are valid',
  async ({ note }) => {
    const { compatible, values, wrong } = checkChanges(SEED, 2000)
    assert.deepEqual(wrong, [])
    note(`${compatible} of 2000 changes are compatible, and were tried with ${values} values`)
    assert(compatible > 500 && values > 5000)
  },
  LONG,
)

scenario('JSON Schema: values are judged as by Ajv', async () => assert.deepEqual(checkValidator(SEED, 500), []), LONG)

await run('schemas', { ownNodes: true })
