import t from 'tap'
import { runCommand } from './command.ts'

t.test('odradek chaos refuses invalid flags before it starts a cluster', async (t) => {
  const cases: [flags: string, message: RegExp][] = [
    ['--topic orders', /Missing command to run: write it after --/],
    ['--seed x -- app', /--seed x: give a whole number, or topic=file/],
    ['--seed 1 --seed 2 -- app', /--seed has more than one number/],
    ['--seeds 0 -- app', /--seeds must be at least 1/],
    ['--seeds 2 --data-dir d -- app', /--seeds cannot be combined with --data-dir/],
    ['--for 60 -- app', /--for must be a duration above 0, such as 60s/],
    ['--expect orders -- app', /--expect orders: name two different topics/],
    ['--brokers 2 -- app', /--brokers must be at least 3/],
  ]
  for (const [flags, stderr] of cases)
    t.match(await runCommand(['chaos', ...flags.split(' ')]), { code: 1, stderr }, `chaos ${flags} is refused`)
})
