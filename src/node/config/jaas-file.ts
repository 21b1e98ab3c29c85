import { type JaasFile, parseJaasFile } from '../../security/jaas.ts'
import { readReferredFile } from './config-files.ts'
import { systemProperties } from './java-options.ts'

const JAAS_PROPERTY = 'java.security.auth.login.config'

/**
 * Reads the JAAS file that is named in a string of JVM options. Returns undefined if no file is named. If the file
 * cannot be read or parsed, the function sets `problem` in the result instead of throwing, because the node's
 * configuration may not need the file.
 *
 * @param javaOptions the value of the environment variable KAFKA_OPTS
 */
export function jaasFileIn(javaOptions = ''): JaasFile | undefined {
  const properties = systemProperties(javaOptions)
  // Strip two prefixes that Java accepts before the path. One is the URL scheme `file:`. The other is an extra `=`,
  // which tells Java to use this file instead of the JVM's own JAAS files.
  const path = properties.get(JAAS_PROPERTY)?.replace(/^=?(file:(\/\/(?=\/))?)?/, '')
  if (!path) return undefined
  const name = `the JAAS file ${path}`
  try {
    return { name, sections: parseJaasFile(readReferredFile(path), properties) }
  } catch (cause) {
    return { name, sections: new Map(), problem: `${name} of KAFKA_OPTS cannot be read: ${(cause as Error).message}` }
  }
}
