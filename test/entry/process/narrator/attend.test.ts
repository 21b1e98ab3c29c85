import t from 'tap'
import { attend, type Stage } from '../../../../src/entry/process/narrator/attend.ts'
import { lull } from '../../../../src/entry/process/narrator/lull.ts'
import { until } from '../../../until.ts'

t.test('the narrator waits while the event loop is busy, but for at most 10 seconds', async (t) => {
  const samplesUntilLull = async (workMs: (at: number) => number) => {
    let samples = 0
    await lull(async () => ({ workMs: workMs(samples++), totalMs: 250 }))
    return samples
  }
  t.equal(await samplesUntilLull(() => 10), 1)
  t.equal(await samplesUntilLull((at) => (at < 5 ? 100 : 10)), 6)
  t.equal(await samplesUntilLull(() => 250), 40)
})

t.test('a fault in the narrator or in the checks is logged, and `odradek run` gets an empty answer', async (t) => {
  const [logged, sent]: [string[], unknown[]] = [[], []]
  t.intercept(process, 'send', { value: (message: unknown) => sent.push(message) })
  const stage = {
    nodes() {
      throw new TypeError('a bug')
    },
    addresses: [{ bootstrap: '127.0.0.1:1' }],
    hasOthers: true,
    config: { 'odradek.narrator.enable': true },
    options: { isBesideCommand: true },
    logger: { error: (text: string, { error }: { error: Error }) => logged.push(`${text}: ${error.message}`) },
    end: { hasBegun: false },
  }
  attend(stage as unknown as Stage)
  t.teardown(() => void process.removeAllListeners('message'))
  process.emit('message', { odradekAsks: 'findings' }, undefined)
  await until(() => logged.length === 2)
  t.same(logged.sort(), ['the findings could not be checked: a bug', 'the log no longer tells of findings: a bug'])
  t.same(sent, [{ odradekFindings: '' }])
})
