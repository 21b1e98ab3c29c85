import { join } from 'node:path'
import t from 'tap'
import { readTopicsFile } from '../../../src/entry/cli/topics-file.ts'

const topic = (name: string, fields = {}) => ({ name, partitions: -1, replicationFactor: -1, configs: {}, ...fields })
const EXPECTED = [
  topic('orders', { partitions: 3, configs: { 'retention.ms': '9223372036854775807', preallocate: 'false' } }),
  topic('1.10', { partitions: 2 }),
  topic('users'),
]
const YAML = `# topics
orders:
  partitions: 3
  config:
    retention.ms: 9223372036854775807
    preallocate: false
1.10: 2
users:
`
const JSON_TEXT = `{\t"orders": {"partitions": 3, "config": {"retention.ms": 9223372036854775807, "preallocate": false}},
\t"1.10": 2, "users": {}}`

t.test(
  'a file of topics is JSON or YAML as editors save it, and keeps the spelling of names and numbers',
  async (t) => {
    const files = {
      yaml: YAML,
      json: JSON_TEXT,
      windows: Buffer.from(`\ufeff${YAML.replaceAll('\n', '\r\n')}`, 'utf16le'),
      mac: YAML.replaceAll('\n', '\r'),
    }
    const folder = t.testdir(files)
    for (const name of Object.keys(files)) t.strictSame(readTopicsFile(join(folder, name)), EXPECTED, name)
    t.strictSame(readTopicsFile(JSON_TEXT), EXPECTED)
  },
)

t.test('topics can share options by an anchor, and a seed is found beside the file', async (t) => {
  const folder = t.testdir({
    'a.yaml': 'a: &a { partitions: 2 }\nb: { <<: *a, seed: b.jsonl }',
    'b.jsonl': '{"value":1}',
  })
  t.match(readTopicsFile(join(folder, 'a.yaml')), [{ partitions: 2 }, { partitions: 2, seed: [{}] }])
})

t.test('a wrong file of topics is refused with its cause', async (t) => {
  const refusals: [string, RegExp][] = [
    ['orders:3', /^--topics orders:3: there is no such file; for a single topic, write --topic$/],
    ['{a: 1, a: 2}', /unique at line 1/],
    ['{1: 1, "1": 2}', /the key 1 twice/],
    ['{a: {partitons: 1}}', /topic a has no option partitons: did you mean partitions/],
    ['{a: {retention.ms: 1}}', /topic a has no option retention.ms/],
    ['{a: 1.5}', /topic a: partitions must be a whole number, got "1.5"/],
    ['{a: {partitions: }}', /partitions must be a whole number, got null/],
    ['{a: {config: [retention.ms=1]}}', /config must map keys to values/],
    ['{a: {config: {retention: {ms: 1}}}}', /topic a: retention must be a string, a number or a boolean/],
    ['{a: {seed: [1]}}', /seed must be the path/],
    ['{a: 1}\n// b', /a comment begins with #/],
    ['{a: *b}', /alias/],
    ['{a: 1}\n---\n{b: 1}', /multiple documents/],
  ]
  for (const [given, message] of refusals) t.throws(() => readTopicsFile(given), { name: 'ConfigError', message })
})

t.test('a file of topics may be a list, also under the key topics', async (t) => {
  const list = `- name: orders
  partitions: 3
  config: { retention.ms: 9223372036854775807, preallocate: false }
- { name: 1.10, partitions: 2 }
- users`
  const folder = t.testdir({ plain: list, wrapped: `topics:\n${list}` })
  for (const name of ['plain', 'wrapped']) t.strictSame(readTopicsFile(join(folder, name)), EXPECTED, name)
  t.strictSame(readTopicsFile('[{"name":"users"}]'), [topic('users')])
  t.strictSame(readTopicsFile('{"topics":3}'), [topic('topics', { partitions: 3 })], 'a topic may be named topics')
})

t.test('a file of another shape is refused with an example', async (t) => {
  for (const given of ['{topics: {a: 1}}', '{version: 1, topics: [a]}', '[{"topic": "a"}]', '{a: {name: a}}'])
    t.throws(() => readTopicsFile(given), { message: /^(?!.*defineTopic).*\nA file of topics looks like this:\n/ })
})
