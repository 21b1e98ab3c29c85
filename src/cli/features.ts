import type { Argv, CommandModule } from 'yargs'
import { API_KEY } from '../../protocol/api/index.ts'
import { type Client, check } from '../client/client.ts'
import { VERSION } from '../node/version.ts'
import { CommandError } from './command-error.ts'
import { type BootstrapArguments, bootstrapServer, table } from './options.ts'
import { withClient } from './with-client.ts'

const UPGRADE = 1
const SAFE_DOWNGRADE = 2

/** `odradek features list|set`, like kafka-features. */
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

async function featuresOf(client: Client) {
  const software = { clientSoftwareName: 'odradek', clientSoftwareVersion: VERSION }
  const { errorCode, supportedFeatures, finalizedFeatures } = await client.send(API_KEY.API_VERSIONS, software)
  check(errorCode, 'Features')
  return supportedFeatures.map((feature) => ({
    ...feature,
    level: finalizedFeatures.find(({ name }) => name === feature.name)?.maxVersionLevel ?? 0,
  }))
}

async function list({ bootstrapServer }: BootstrapArguments): Promise<void> {
  const features = await withClient(bootstrapServer, featuresOf)
  const rows = features.map(({ name, level, minVersion, maxVersion }) => [name, level, `${minVersion}-${maxVersion}`])
  process.stdout.write(table(['FEATURE', 'LEVEL', 'SUPPORTED'], rows.sort()))
}

async function set({ bootstrapServer, level }: BootstrapArguments & { level: string }): Promise<void> {
  const [, feature, digits] = /^([\w.]+)=(\d{1,4})$/.exec(level) ?? []
  if (feature === undefined) throw new CommandError(`${level}: expected FEATURE=LEVEL, such as group.version=1.`)
  const maxVersionLevel = Number(digits)
  await withClient(bootstrapServer, async (client) => {
    const present = (await featuresOf(client)).find(({ name }) => name === feature)?.level ?? 0
    const upgradeType = maxVersionLevel < present ? SAFE_DOWNGRADE : UPGRADE
    const request = { timeoutMs: client.timeoutMs, featureUpdates: [{ feature, maxVersionLevel, upgradeType }] }
    const response = await client.send(API_KEY.UPDATE_FEATURES, request)
    for (const { errorCode, errorMessage } of [response, ...response.results]) {
      check(errorCode, `Feature ${feature}`, errorMessage)
    }
  })
  process.stdout.write(`Feature ${feature} is at level ${maxVersionLevel}.\n`)
}
