// Checks the variables of a converted broker with the code that reads them in the container.
import { ConfigError, resolveConfig } from '../../../node/config/config.ts'
import { keyOfVariable } from '../../../node/config/config-sources.ts'
import { nodeListeners } from '../../../node/config/listeners.ts'
import { type Container, withContainerDefaults } from '../container/defaults.ts'
import type { Service } from './service.ts'
import { withDefaults } from './values.ts'

/** A container without files. */
const NEW_CONTAINER: Container = {
  volume: '/var/lib/odradek',
  isStartedByScript: false,
  files: {
    user: '',
    exists: () => false,
    isHidden: () => false,
    isMountPoint: () => false,
    isWritable: () => true,
    list: () => [],
    storedVoters: () => [],
    read() {
      throw new Error('there is no such file')
    },
  },
}

/** Returns why the broker would refuse its settings. Settings that the file does not show in full are not judged. */
export function refusalOf(broker: Service): string | undefined {
  if (broker.hasUnreadSettings || !/^(start( --(console|schema-registry) \d+)*)?$/.test(broker.command))
    return undefined
  const variables = [...broker.variables]
    // The variables that end with _CREDENTIALS name password files.
    .filter(([name]) => keyOfVariable(name) !== undefined && !name.endsWith('_CREDENTIALS'))
    .map(([name, value]) => [name, withDefaults(value)] as const)
  // Compose takes these values from the shell or from the file .env.
  if (variables.some(([, value]) => /^(null|~)?$|\$/.test(value))) return undefined
  try {
    const options = withContainerDefaults({ environment: Object.fromEntries(variables) }, false, NEW_CONTAINER)
    nodeListeners(resolveConfig(options).values)
    return undefined
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return `it would refuse its settings: ${error.message.replaceAll('\n', ' ').replace(/\.$/, '')}`
  }
}
