// Helper functions shared by kafka-console-producer and kafka-console-consumer.
import { isRetriable } from '../../../../protocol/errors.ts'
import type { Client, TopicMetadata } from '../../../tools/client/client.ts'
import { ClientError } from '../../../tools/client/client-error.ts'
import type { CommandLine } from './command-line.ts'
import { fileProperties, type Properties } from './connection.ts'
import { print } from './tool.ts'

const RETRY_MS = 200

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

export const isTrue = (text: string | undefined): boolean => text?.trim().toLowerCase() === 'true'

/** Prints Apache Kafka's deprecation warning for each deprecated option name that the command line uses. */
export function printDeprecations(line: CommandLine, prefix: string, deprecated: Readonly<Record<string, string>>) {
  for (const [old, current] of Object.entries(deprecated))
    if (line.hasSpelling(old))
      print(`${prefix} --${old} is deprecated and will be removed in a future version. Use --${current} instead.`)
}

/**
 * Waits until a topic exists and returns its metadata, or undefined if `patienceMs` passes first. With `create`, the
 * broker is asked to auto-create the topic.
 */
export async function awaitTopic(
  client: Client,
  name: string,
  { patienceMs, create }: { patienceMs: number; create: boolean },
): Promise<TopicMetadata | undefined> {
  const deadline = performance.now() + patienceMs
  for (;;) {
    try {
      return (await client.topics([name], { create }))[0]
    } catch (error) {
      if (!(error instanceof ClientError && isRetriable(error.errorCode ?? 0))) throw error
    }
    if (performance.now() >= deadline) return undefined
    await client.pause(RETRY_MS)
  }
}
