import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { withLocalSecurity } from '../../../src/entry/process/client-files.ts'
import type { ProcessOptions } from '../../../src/entry/process/process.ts'

const start = (clientDir: string) =>
  withLocalSecurity({} as ProcessOptions, {
    tls: true,
    sasl: [],
    clientDir,
    isLocalCluster: false,
    hasProcesses: false,
  })

for (const [what, files] of Object.entries({
  'empty files': { 'ca.pem': '', 'ca.key': '' },
  zeros: { 'ca.pem': '\0\0', 'ca.key': '\0\0' },
  'only an empty key': { 'ca.key': '' },
  'a key beside an empty certificate': { 'ca.pem': '', 'ca.key': 'key' },
}))
  t.test(`a start makes a new CA if a power failure has left ${what}`, async (t) => {
    const dir = t.testdir(files)
    start(dir)
    const made = readFileSync(join(dir, 'ca.pem'), 'utf8')
    t.match(made, /^-----BEGIN CERTIFICATE/)
    start(dir)
    t.equal(readFileSync(join(dir, 'ca.pem'), 'utf8'), made)
    writeFileSync(join(dir, 'ca.key'), '')
    start(dir)
    t.not(readFileSync(join(dir, 'ca.pem'), 'utf8'), made, 'and if only the key was lost')
    t.ok(
      readdirSync(dir).some((name) => readFileSync(join(dir, name), 'utf8') === made),
      'the other file is kept',
    )
  })

for (const name of ['ca.pem', 'ca.key'])
  t.test(`a ${name} of the user stays, and the error names the remedy`, async (t) => {
    const dir = t.testdir({ [name]: 'mine' })
    t.throws(() => start(dir), /ca\.pem and ca\.key .* remove both/)
    t.equal(readFileSync(join(dir, name), 'utf8'), 'mine')
  })
