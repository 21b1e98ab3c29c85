// Needs: bundles
import t from 'tap'
import { run } from '../../node/broker-process.ts'

t.test('a seed in the wrong form is refused with both meanings of --seed', async (t) => {
  t.match((await run(['start', '--port=0', '--seed', '42'])).stderr, /failures of odradek chaos.*topic=file/)
  t.match((await run(['chaos', '--port=0', '--seed', 'a.jsonl', '--', 'true'])).stderr, /whole number, or topic=file/)
})
