import type { CommandModule } from 'yargs'
import { formatJavaProperties } from '../../../protocol/checkpoint/java-properties.ts'
import { resolveConfig } from '../../node/config/config.ts'

/**
 * Defines a command that prints, as a properties file, the settings with which `odradek start` would run. The scripts
 * of the Docker image use it.
 */
export const imageConfigCommand: CommandModule = {
  command: 'image-config',
  describe: false,
  handler: async () => {
    const { withContainerDefaults } = await import('../docker/container/defaults.ts')
    const { given, ofListeners, values } = resolveConfig(withContainerDefaults({ environment: process.env }, false))
    // kafka-storage needs these configs even if they have their default values.
    const identity = { 'node.id': String(values['node.id']), 'process.roles': values['process.roles'].join() }
    process.stdout.write(formatJavaProperties(new Map([...given, ...ofListeners, ...Object.entries(identity)])))
  },
}
