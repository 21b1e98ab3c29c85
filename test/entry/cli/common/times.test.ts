import t from 'tap'
import { CommandError } from '../../../../src/entry/cli/common/command-error.ts'
import { parseDuration, parseTime } from '../../../../src/entry/cli/common/times.ts'

t.test(
  'a duration can be written as a number with a unit, such as 90s, or in ISO 8601 format, such as PT5S',
  async (t) => {
    const durations: [string, number][] = [
      ['500ms', 500],
      ['90s', 90_000],
      ['1.5h', 5_400_000],
      ['7d', 604_800_000],
      ['PT5S', 5_000],
      ['PT0S', 0],
      ['P1DT2H3M4.5S', 93_784_500],
    ]
    for (const [text, ms] of durations) t.equal(parseDuration('by-duration', text), ms, text)
    for (const text of ['', '5', 'P', 'PT', '5 weeks', '-5s'])
      t.throws(
        () => parseDuration('by-duration', text),
        new CommandError(`--by-duration ${text}: write a duration such as 90s, 2h, 7d or P1DT2H.`),
      )
  },
)

t.test('a time given on the command line is read as UTC unless it ends in an offset such as +02:00', async (t) => {
  const times: [string, string][] = [
    ['2026-01-31T18:30:00.250', '2026-01-31T18:30:00.250Z'],
    ['2026-01-31 18:30', '2026-01-31T18:30:00.000Z'],
    ['2026-01-31', '2026-01-31T00:00:00.000Z'],
    ['2026-01-31T18:30:00+02:00', '2026-01-31T16:30:00.000Z'],
    ['2026-01-31T18:30:00.000+0200', '2026-01-31T16:30:00.000Z'],
    ['1769884200000', '2026-01-31T18:30:00.000Z'],
  ]
  for (const [text, expected] of times) t.equal(new Date(parseTime('time', text)).toISOString(), expected, text)
  for (const text of ['', 'yesterday', '31.01.2026', '01/02/2026', '2026-02-31', '2026-01-31T25:00'])
    t.throws(() => parseTime('time', text), { name: 'CommandError', message: /^--time .*: write a time such as/ }, text)
})
