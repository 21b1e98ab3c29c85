import t from 'tap'
import { counter, gauge } from '../../../src/base/metrics.ts'
import { renderMetrics } from '../../../src/node/metrics/render.ts'

t.test('metric labels are escaped, and samples with equal labels are added up into one series', async (t) => {
  const samples = [
    { value: 1, labels: { a: 'x', b: '"\\\n' } },
    { value: 2, labels: { a: 'x', b: '"\\\n' } },
    { value: Number.POSITIVE_INFINITY, labels: { a: 'y' } },
  ]
  const { text } = await renderMetrics([gauge('g', 'A gauge.', samples), counter('c_total', 'A counter.', 7)])
  t.same(text.split('\n').slice(0, 9), [
    '# HELP g A gauge.',
    '# TYPE g gauge',
    'g{a="x",b="\\"\\\\\\n"} 3',
    'g{a="y"} +Inf',
    '',
    '# HELP c_total A counter.',
    '# TYPE c_total counter',
    'c_total 7',
    '',
  ])
})

t.test('rendering many metric samples does not block the event loop', async (t) => {
  await renderMetrics([])
  let read = 0
  let readBeforeOtherWork = 0
  const sample = (index: number) => ({
    labels: { index: String(index) },
    get value() {
      if (read++ === 0) setImmediate(() => (readBeforeOtherWork = read))
      return 1
    },
  })
  await renderMetrics([
    gauge(
      'g',
      'A gauge.',
      Array.from({ length: 5000 }, (_, index) => sample(index)),
    ),
  ])
  t.equal(readBeforeOtherWork, 2000)
})
