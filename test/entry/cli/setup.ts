import type { Readable } from 'node:stream'
import type { Test } from 'tap'
import type { BrokerOptions } from '../../../src/entry/library/start-broker.ts'
import { start, valuesOf } from '../../tools/controls/setup.ts'
import { runCommand, wordsOf } from './command.ts'

/** Starts a broker, and returns with it a function that runs a command line against it, and one that reads topic `a`. */
export async function brokerFor(t: Test, topics: BrokerOptions['topics'], options: BrokerOptions = {}) {
  const { broker, kafka } = await start(t, topics, options)
  const argsOf = (line: string) => [...wordsOf(line), '--bootstrap-server', broker.bootstrapServers]
  return {
    broker,
    kafka,
    faults: broker.faults,
    argsOf,
    run: (line: string, input?: string | Readable) => runCommand(argsOf(line), input),
    stored: async () => valuesOf(await broker.messages('a')),
  }
}

/** Returns lines that begin with their numbers, from 1. */
export const numbered = (count: number, width = 1): string[] =>
  Array.from({ length: count }, (_, at) => String(at + 1).padEnd(width, '.'))

export const propertiesFile = (t: Test, text: string): string => `${t.testdir({ properties: text })}/properties`
