import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { ALARMS } from './false-alarms.ts'

t.test('each alarm that the simulator forbids has the words of the source', (t) => {
  const files = fs.readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'))
  const code = files
    .flatMap((name) => fs.readFileSync(path.join('src', name), 'utf8').split('\n'))
    .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
    .join('\n')
  t.same(
    ALARMS.filter((alarm) => !code.includes(alarm)),
    [],
  )
  t.end()
})
