/**
 * Matches a JVM option of the form `-Dname=value`. The whole option or just the value may be in quotation marks, as
 * often happens in Compose files.
 */
const SYSTEM_PROPERTY = /(?:^|\s)["']?-D([^\s=]+)=(?:"([^"]*)"|'([^']*)'|(\S*?)["']?(?=\s|$))/g

export const systemProperties = (javaOptions: string): Map<string, string> =>
  new Map(
    Array.from(javaOptions.matchAll(SYSTEM_PROPERTY), ([, name, double, single, bare]) => [
      name!,
      double ?? single ?? bare!,
    ]),
  )

const VARIABLES = ['KAFKA_OPTS', 'KAFKA_JVM_PERFORMANCE_OPTS', 'JAVA_TOOL_OPTIONS']
const REVOCATION = ['com.sun.net.ssl.checkRevocation', 'com.sun.security.enableCRLDP']

/** Names the option, if any, with which Apache Kafka would refuse revoked certificates. */
export function revocationOption(environment: Readonly<Record<string, string | undefined>>): string | undefined {
  for (const variable of VARIABLES) {
    const properties = systemProperties(environment[variable] ?? '')
    const option = REVOCATION.find((name) => properties.get(name)?.toLowerCase() === 'true')
    if (option !== undefined) return `-D${option} in ${variable}`
  }
  return undefined
}
