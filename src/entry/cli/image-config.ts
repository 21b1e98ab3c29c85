import { formatJavaProperties } from '../../../protocol/checkpoint/java-properties.ts'
import { resolveConfig } from '../../node/config/config.ts'
import { command } from './common/command.ts'

/**
 * Defines a command that prints, as a properties file, the settings with which `odradek start` would run. The scripts
 * of the Docker image use it.
 */
export const imageConfigCommand = command(
  'image-config',
  false,
  (yargs) => yargs,
  async () => {
    const { withContainerDefaults } = await import('../docker/container/defaults.ts')
    const { given, ofListeners, values } = resolveConfig(withContainerDefaults({ environment: process.env }, false))
    // kafka-storage needs these configs even if they have their default values.
    const identity = { 'node.id': String(values['node.id']), 'process.roles': values['process.roles'].join() }
    process.stdout.write(formatJavaProperties(new Map([...given, ...ofListeners, ...Object.entries(identity)])))
  },
)
