import { readFileSync } from 'node:fs'
import t from 'tap'
import { VERSION } from '../../src/node/version.ts'

t.test('the version that a node reports is the version in package.json', async (t) => {
  const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
  t.equal(VERSION, version)
})
