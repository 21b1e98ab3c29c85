import type { Properties } from '../common/client-properties.ts'
import type { CommandLine } from './command-line.ts'
import { fileProperties } from './connection.ts'
import { print } from './tool.ts'

/**
 * Reads the properties file given with the option `fileOption`, and overrides its entries with the KEY=VALUE pairs
 * given with `pairOption`.
 */
export function propertiesOf(line: CommandLine, fileOption: string, pairOption: string): Properties {
  const pairs = line.all(pairOption).map((pair) => {
    const [key, ...value] = pair.split('=')
    return [key, value.join('=')]
  })
  return { ...fileProperties(line, fileOption), ...Object.fromEntries(pairs) }
}

/** Prints Apache Kafka's deprecation warning for each deprecated option name that the command line uses. */
export function printDeprecations(line: CommandLine, prefix: string, deprecated: Readonly<Record<string, string>>) {
  for (const [old, current] of Object.entries(deprecated))
    if (line.hasSpelling(old))
      print(`${prefix} --${old} is deprecated and will be removed in a future version. Use --${current} instead.`)
}
