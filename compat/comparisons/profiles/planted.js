// Plants the known bugs of the shortcuts in a copy of the broker. Each case must then differ from Apache Kafka.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { ROOT } from '../../../test/node/broker-process.ts'
import { KNOWN_BUGS } from '../../../test/planted/bugs.ts'
import { Copy } from '../../../test/planted/copy.ts'
import { patched } from '../../../test/planted/known-run.ts'
import { PROGRAMS } from '../apache/node.js'
import { play } from './play.js'
import { SCENARIOS } from './scenarios.js'

const BUGS = ['shortcuts-for-all-clients', 'closed-connection-passes-for-death', 'created-topic-is-always-answered']
/** The start of a scenario's name, and the clients that the bugs harm in it. */
const CASES = [
  ['every answer is', 'confluent/consumer'],
  ['each commit takes', 'confluent/consumer'],
  ['one call waits', 'kafka-go', 'kafka-go/other', 'platformatic', 'sarama', 'franz-go'],
  ['a reader until the end', 'confluent'],
  ['a new connection takes', 'kafka-go'],
  ['a member closes its idle', 'java'],
  ['an added partition leaves', 'aiokafka', 'kafka-go', 'java'],
  ['kafkajs subscribes', 'kafkajs'],
]

process.chdir(ROOT)
const copy = new Copy()
process.on('exit', () => copy.remove())
for (const bug of BUGS.map((wanted) => KNOWN_BUGS.find(({ name }) => name === wanted)))
  for (const file of new Set(bug.patches.map((patch) => patch.file)))
    copy.write(file, patched(file, copy.read(file), bug))
execFileSync(process.execPath, ['scripts/build.js', '--no-types'], { cwd: copy.root })
PROGRAMS.odradek.start = (file) => [process.execPath, join(copy.root, 'bin/odradek.js'), 'start', '--config', file]

const wanted = process.argv.slice(2)
const cases = CASES.filter(([start]) => wanted.length === 0 || wanted.some((part) => start.includes(part)))
const found = await Promise.all(
  cases.map(async ([start, ...clients]) => {
    const scenario = SCENARIOS.find(({ name }) => name.startsWith(start))
    const { results } = await play(scenario, { target: 'development', clients })
    return results.map(({ client, differences }) => {
      console.log(`${differences.length > 0 ? 'ok' : 'not ok'} - the bugs show: ${scenario.name}: ${client}`)
      for (const difference of differences) console.log(`  # ${difference}`)
      return differences.length > 0
    })
  }),
)
const passed = found.flat().filter(Boolean).length
console.log(`${passed} passed, ${found.flat().length - passed} failed, 0 skipped`)
process.exit(found.flat().includes(false) ? 1 : 0)
