import t from 'tap'
import type { Finding, FindingKind } from '../../../src/tools/findings/finding.ts'
import { withOneWait } from '../../../src/tools/findings/one-wait.ts'

const finding = (kind: FindingKind, topic: string): Finding => ({
  kind,
  topic,
  severity: 'error',
  summary: '',
  evidence: ['It waits.'],
  advice: 'Elect.',
})

t.test('waiting partitions make one finding, and other offline topics keep theirs', async (t) => {
  const offline = ['a', 'b', 'c'].map((topic) => finding('partition-offline', topic))
  const waits = ['a', 'b'].map((topic) => finding('partition-waiting', topic))
  t.same(withOneWait(offline), offline)
  t.same(withOneWait([...offline, waits[0]!]), [offline[1], offline[2], waits[0]])
  const folded = withOneWait([...offline, ...waits])
  t.match(folded, [offline[2], { summary: /^2 topics/, evidence: ['a: It waits.', 'b: It waits.'], advice: 'Elect.' }])
  t.equal(folded.length, 2)
})
