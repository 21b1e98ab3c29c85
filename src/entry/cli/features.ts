import { describeFeatures, setFeatureLevel } from '../../tools/client/features.ts'
import {
  type ArgumentsOf,
  type ClusterArguments,
  type ClusterArgv,
  command,
  commandGroup,
  noOptions,
} from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { bootstrapServer, table } from './common/options.ts'
import { withClient } from './common/with-client.ts'

const setOptions = (yargs: ClusterArgv) =>
  yargs.positional('level', { type: 'string', demandOption: true, describe: 'FEATURE=LEVEL, such as group.version=1' })

async function list({ bootstrapServer }: ClusterArguments): Promise<void> {
  const { supported, levels } = await withClient(bootstrapServer, describeFeatures)
  const rows = supported.map(({ name, minVersion, maxVersion }) => [
    name,
    levels.get(name) ?? 0,
    `${minVersion}-${maxVersion}`,
  ])
  process.stdout.write(table(['FEATURE', 'LEVEL', 'SUPPORTED'], rows.sort()))
}

async function set({ bootstrapServer, level }: ArgumentsOf<typeof setOptions>): Promise<void> {
  const [, feature, digits] = /^([\w.]+)=(\d{1,4})$/.exec(level) ?? []
  if (feature === undefined) throw new CommandError(`${level}: expected FEATURE=LEVEL, such as group.version=1.`)
  await withClient(bootstrapServer, (client) => setFeatureLevel(client, feature, Number(digits)))
  process.stdout.write(`Feature ${feature} is at level ${Number(digits)}.\n`)
}

/** Implements `odradek features list|set`, which corresponds to Kafka's kafka-features. */
export const featuresCommand = commandGroup(
  'features',
  'list and set the feature levels of the cluster',
  bootstrapServer,
  [
    command('list', 'list the features with their levels', noOptions, list),
    command('set <level>', 'set the level of a feature; 0 switches it off', setOptions, set),
  ],
)
