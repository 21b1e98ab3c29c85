import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import t from 'tap'
import { parse } from 'yaml'
import { YamlFile } from '../../../../src/entry/cli/compose/yaml-file.ts'
import { isMapping, type Mapping, type Value } from '../../../../src/entry/docker/compose/values.ts'

const TEXT = readFileSync('test/entry/cli/compose/files/stack.yml', 'utf8').replaceAll('\r\n', '\n')

const mappingsIn = (value: Value): Mapping[] =>
  typeof value === 'string' ? [] : [...(isMapping(value) ? [value] : []), ...Object.values(value).flatMap(mappingsIn)]

t.test('parsing a YAML file and printing it without changes gives exactly the original text', async (t) => {
  const file = new YamlFile('file', TEXT)
  t.equal(file.print(file.read()), TEXT)
})

t.test('random edits to a YAML file that uses anchors survive printing the file and parsing it again', async (t) => {
  const text = fc.oneof(fc.string({ minLength: 1 }), fc.constantFrom('a: b', '#', '*x', '22:22', 'two\nlines', '- x'))
  const value = fc.option(fc.oneof(text, fc.array(text, { maxLength: 2 })), { freq: 2 })
  const edits = fc.array(fc.record({ mapping: fc.nat(), key: fc.nat(), value }), { maxLength: 6 })
  const property = fc.property(edits, (edits) => {
    const file = new YamlFile('file', TEXT)
    const content = file.read()
    for (const edit of edits) {
      const mappings = mappingsIn(content)
      const mapping = mappings[edit.mapping % mappings.length]!
      const keys = [...Object.keys(mapping), 'added']
      if (edit.value === null) delete mapping[keys[edit.key % keys.length]!]
      else mapping[keys[edit.key % keys.length]!] = edit.value
    }
    assert.deepEqual(parse(file.print(content), { schema: 'failsafe', merge: true }), content)
  })
  await t.resolves(fc.assert(property, { numRuns: 60 }))
})
