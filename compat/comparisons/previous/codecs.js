// Runs the tests of the schema formats, and repeats each of their calls to encode, decode or validate on another commit.
//   node codecs.js [COMMIT]     a built clone's path works too
import { existsSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { inspect } from 'node:util'
import t from 'tap'
import { buildCommit } from '../../../bench/commit.ts'
import { SHAPES } from '../../../bench/interfaces/shapes.ts'

const TESTS = ['avro', 'limits', 'numbers', 'protobuf', 'protobuf-decode', 'protobuf-edit']
const VALUES_OF_A_SHAPE = 2000

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context)
    return /formats\/parse\.[jt]s$/.test(url) ? { ...loaded, source: `${loaded.source}\nexport { FORMATS }` } : loaded
  },
})

/** Releases up to 0.3.0 run only what they have compiled. */
async function formatsIn(root) {
  const isCompiled = existsSync(join(root, 'dist/src/registry')) && root !== ROOT
  const load = (name) => import(pathToFileURL(join(root, isCompiled ? `dist/src/${name}.js` : `src/${name}.ts`)))
  return { ...(await load('registry/formats/parse')), ...(await load('registry/formats/json')) }
}

const ROOT = join(import.meta.dirname, '../../..')
const built = buildCommit(process.argv[2] ?? '246a93f')
process.on('exit', () => built.remove())
const [ours, theirs] = [await formatsIn(ROOT), await formatsIn(join(built.binary, '../..'))]

/** Each build has its own class of numbers, and its own record of the order of keys. */
function converted(value, from, number, object) {
  const convert = (inner) => converted(inner, from, number, object)
  if (value instanceof from.SpelledNumber) return number(value.text)
  if (Array.isArray(value)) return value.map(convert)
  if (!from.isObject(value) || Buffer.isBuffer(value)) return value
  return object(Array.from(from.entriesOf(value), ([key, inner]) => [key, convert(inner)]))
}

const forTheirs = (value) => converted(value, ours, (text) => new theirs.SpelledNumber(text), theirs.objectOf)

function described(build, { value, error }) {
  if (error !== undefined) return `${error.name}: ${error.message}`
  if (Buffer.isBuffer(value)) return value.toString('hex')
  const plain = converted(
    value,
    build,
    (text) => ({ text }),
    (entries) => ({ entries }),
  )
  return inspect(plain, { depth: null, maxArrayLength: null, maxStringLength: null, compact: true })
}

function outcomeOf(call) {
  try {
    return { value: call() }
  } catch (error) {
    return { error }
  }
}

const differences = []
const counts = { encode: 0, decode: 0, validate: 0, errors: 0 }

for (const [type, Format] of Object.entries(ours.FORMATS)) {
  ours.FORMATS[type] = class extends Format {
    constructor(...args) {
      super(...args)
      const other = new theirs.FORMATS[type](...args)
      for (const method of ['encode', 'decode', 'validate']) {
        const own = this[method].bind(this)
        this[method] = (input, options) => {
          // Edits keep more of the original than the last release did.
          if (options?.edited !== undefined) return own(input, options)
          const mine = outcomeOf(() => own(input, options))
          const silent = options && { ...options, onHidden: undefined, onMessage: undefined }
          const others = outcomeOf(() => other[method](method === 'encode' ? forTheirs(input) : input, silent))
          const [found, wanted] = [described(ours, mine), described(theirs, others)]
          if (found !== wanted) differences.push({ type, method, found, wanted })
          counts[method]++
          if (mine.error === undefined) return mine.value
          counts.errors++
          throw mine.error
        }
      }
    }
  }
}

for (const name of TESTS) await import(`../../../test/registry/formats/${name}.test.ts`)

t.test('the values of the bench, whole and cut short', async (t) => {
  const fail = (problem) => new Error(problem)
  for (const [name, { Protobuf, Avro, valueAt }] of Object.entries(SHAPES)) {
    const schemas = [{ schemaType: 'PROTOBUF', schema: Protobuf }, { schema: Avro }].map((one) => ours.parseSchema(one))
    for (let id = 0; id < VALUES_OF_A_SHAPE; id++) {
      const text = JSON.stringify(valueAt(id))
      for (const input of [text, text.slice(0, id % text.length)]) {
        const parsedBy = (build) =>
          described(
            build,
            outcomeOf(() => build.parseJson(input, fail)),
          )
        if (parsedBy(ours) !== parsedBy(theirs)) differences.push({ input })
      }
      for (const schema of schemas) {
        const payload = schema.encode(ours.parseJson(text, fail))
        schema.decode(payload)
        outcomeOf(() => schema.decode(payload.subarray(0, id % payload.length)))
      }
    }
    t.pass(name)
  }
})

t.test('both builds give the same bytes, values and errors', async (t) => {
  t.comment(inspect(counts))
  t.ok(Object.values(counts).every((count) => count > 0))
  t.strictSame(differences.slice(0, 20), [])
})
