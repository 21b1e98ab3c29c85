import type { Argv, CommandModule } from 'yargs'
import { describeFeatures, setFeatureLevel } from '../../tools/client/features.ts'
import { CommandError } from './common/command-error.ts'
import { type BootstrapArguments, bootstrapServer, table } from './common/options.ts'
import { withClient } from './common/with-client.ts'

/** Implements `odradek features list|set`, which corresponds to Kafka's kafka-features. */
export const featuresCommand: CommandModule = {
  command: 'features',
  describe: 'list and set the feature levels of the cluster',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .command('list', 'list the features with their levels', {}, (args) => list(args as unknown as BootstrapArguments))
      .command('set <level>', 'set the level of a feature; 0 switches it off', setOptions, (args) =>
        set(args as unknown as BootstrapArguments & { level: string }),
      )
      .demandCommand(1, 'Missing command: features list or set.'),
  handler: () => {},
}

const setOptions = (yargs: Argv) =>
  yargs.positional('level', { type: 'string', describe: 'FEATURE=LEVEL, such as group.version=1' })

async function list({ bootstrapServer }: BootstrapArguments): Promise<void> {
  const { supported, levels } = await withClient(bootstrapServer, describeFeatures)
  const rows = supported.map(({ name, minVersion, maxVersion }) => [
    name,
    levels.get(name) ?? 0,
    `${minVersion}-${maxVersion}`,
  ])
  process.stdout.write(table(['FEATURE', 'LEVEL', 'SUPPORTED'], rows.sort()))
}

async function set({ bootstrapServer, level }: BootstrapArguments & { level: string }): Promise<void> {
  const [, feature, digits] = /^([\w.]+)=(\d{1,4})$/.exec(level) ?? []
  if (feature === undefined) throw new CommandError(`${level}: expected FEATURE=LEVEL, such as group.version=1.`)
  await withClient(bootstrapServer, (client) => setFeatureLevel(client, feature, Number(digits)))
  process.stdout.write(`Feature ${feature} is at level ${Number(digits)}.\n`)
}
