import { describeFeatures, setFeatureLevel } from '../../tools/client/features.ts'
import {
  type ArgumentsOf,
  type ClusterArgv,
  command,
  commandGroup,
  type JsonArguments,
  onlyJson,
} from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { jsonLine } from './common/json.ts'
import { bootstrapServer, table } from './common/options.ts'
import { withClient } from './common/with-client.ts'

const setOptions = (yargs: ClusterArgv) =>
  yargs.positional('level', { type: 'string', demandOption: true, describe: 'FEATURE=LEVEL, such as group.version=1' })

async function list({ bootstrapServer, json }: JsonArguments): Promise<void> {
  const { supported, levels } = await withClient(bootstrapServer, describeFeatures)
  const features = supported
    .map(({ name, minVersion, maxVersion }) => ({
      name,
      level: levels.get(name) ?? 0,
      min: minVersion,
      max: maxVersion,
    }))
    .sort((one, other) => (one.name < other.name ? -1 : 1))
  const rows = features.map(({ name, level, min, max }) => [name, level, `${min}-${max}`])
  process.stdout.write(json ? jsonLine(features) : table(['FEATURE', 'LEVEL', 'SUPPORTED'], rows))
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
    command('list', 'list the features with their levels', onlyJson, list),
    command('set <level>', 'set the level of a feature; 0 switches it off', setOptions, set),
  ],
)
