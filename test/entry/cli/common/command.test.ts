import t from 'tap'
import yargs from 'yargs'
import { command, commandGroup } from '../../../../src/entry/cli/common/command.ts'

t.test('a command gets its own options and those of its group, and reading any other is a type error', async (t) => {
  const seen: unknown[] = []
  const group = commandGroup('logs', 'a group', { verbose: { type: 'boolean' } }, [
    command(
      'cut',
      'a subcommand',
      (yargs) => yargs.option('only-partition', { type: 'number' }),
      (args) => {
        // @ts-expect-error: the option has another name.
        seen.push(args.partition)
        seen.push(args.onlyPartition satisfies number | undefined, args.verbose satisfies boolean | undefined)
      },
    ),
  ])
  await yargs(['logs', '--verbose', 'cut', '--only-partition', '3']).command(group).parseAsync()
  t.strictSame(seen, [undefined, 3, true])
})
