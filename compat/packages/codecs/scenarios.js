// Runs in a copy of `project` that has the packed package.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { delimiter, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { run, scenario } from '../../lib/runner.js'

const env = { ...process.env, PATH: resolve('node_modules/.bin') + delimiter + process.env.PATH }
const attempt = (program, line) => spawnSync(program, line.split(' '), { env, encoding: 'utf8', timeout: 240_000 })

function succeeds(program, line) {
  const { status, stdout, stderr } = attempt(program, line)
  assert.equal(status, 0, `${program} ${line}\n${stdout}${stderr}`)
}

const page = readFileSync(new URL('../../../docs/typed-topics.md', import.meta.url), 'utf8')
for (const [, text, name] of page.matchAll(/```ts\n(\/\/ ([\w.-]+\.ts)\n[\s\S]*?)```/g)) writeFileSync(name, text)
const forVitest = readFileSync('billing.test.ts', 'utf8')
writeFileSync('billing.jest.ts', forVitest.replace('/vitest', '/jest').replace("'vitest'", "'@jest/globals'"))
mkdirSync('gen')
succeeds('buf', 'generate')

const TSC = '--noEmit --strict --noUncheckedIndexedAccess --skipLibCheck --target es2022 --types node --pretty false'
const SOURCES = 'billing.test.ts billing.jest.ts recipes.test.ts wrong.ts'
const COMPILERS = {
  'TypeScript 5, nodenext': ['tsc', `${TSC} --module nodenext`],
  'TypeScript 5, bundler': ['tsc', `${TSC} --module esnext --moduleResolution bundler`],
  "the repository's TypeScript": [
    fileURLToPath(new URL('../../../node_modules/.bin/tsc', import.meta.url)),
    `${TSC} --module nodenext`,
  ],
}
const MAX_ERROR_LENGTH = 500

scenario('Vitest: the example passes, and each recipe exchanges records with an application', () => {
  succeeds('vitest', 'run --testTimeout=30000')
})

scenario('Jest: the example passes', () => succeeds('jest', '--testTimeout=30000'))

for (const [name, [tsc, options]] of Object.entries(COMPILERS))
  scenario(`${name}: only the marked lines of wrong.ts fail, and a typo gets a short error`, ({ note }) => {
    const { stdout } = attempt(tsc, `${options} ${SOURCES}`)
    const errors = stdout.split(/^(?=\S)/m).filter(Boolean)
    const lines = readFileSync('wrong.ts', 'utf8').split('\n')
    const placeOf = (error) => /^.*?\(\d+/.exec(error)?.[0]
    const marked = lines.flatMap((line, at) => (/\/\/ (wrong|typo)$/.test(line) ? `wrong.ts(${at + 1}` : []))
    assert.deepEqual([...new Set(errors.map(placeOf))], marked, stdout)
    const typos = errors.filter((error) => lines[placeOf(error).split('(')[1] - 1].endsWith('// typo'))
    for (const error of typos) assert(error.length < MAX_ERROR_LENGTH && /known properties/.test(error), error)
    note(
      `${marked.length} lines; the longest error for a typo has ${Math.max(...typos.map(({ length }) => length))} characters`,
    )
  })

scenario('a buf workspace loads without the files of its options, and so do its descriptor sets', async () => {
  succeeds('buf', 'build -o whole.binpb')
  succeeds('buf', 'build proto --exclude-imports -o alone.binpb')
  renameSync('vendor', 'elsewhere')
  const { startBroker } = createRequire(resolve('package.json'))('odradek')
  const value = { order_id: 'a-17', amount: { cents: '500' }, at: '2026-01-31T18:30:00Z' }
  // buf's own encoder judges the bytes.
  writeFileSync('payment.json', JSON.stringify(value))
  succeeds('buf', 'convert whole.binpb --type shop.Payment --from payment.json --to payment.binpb')
  for (const file of ['proto/shop/payment.proto', 'whole.binpb', 'alone.binpb']) {
    const broker = await startBroker({ formats: { payments: { value: { file, message: 'Payment' } } } })
    try {
      await broker.topic('payments').produce([{ value }])
      await broker.produce('payments', [readFileSync('payment.binpb')])
      const [ours, theirs] = await broker.topic('payments').messages()
      assert.deepEqual([ours.value, theirs.value], [value, value], file)
      assert.deepEqual(ours.bytes.value, theirs.bytes.value, file)
    } finally {
      await broker.stop()
    }
  }
})

await run('codecs', { ownNodes: true, deadlineMs: 300_000 })
