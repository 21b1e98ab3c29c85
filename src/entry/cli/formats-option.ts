import { resolve } from 'node:path'
import { NO_FORMATS, type StatedFormats } from '../../tools/records/stated-formats.ts'
import type { ArgumentsOf } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { warn } from './common/progress.ts'

export const formatsOption = {
  formats: {
    type: 'string',
    nargs: 1,
    defaultDescription: '$ODRADEK_FORMATS',
    describe: 'a JSON file that says what topics hold, such as {"orders":{"key":"long","value":"json"}}, or that JSON',
  },
} as const

export type FormatsArguments = ArgumentsOf<typeof formatsOption>

/** Returns the variable by which a program that this command starts gets the same formats, in any folder. */
export const formatsVariable = ({ formats }: FormatsArguments): Record<string, string> =>
  formats ? { ODRADEK_FORMATS: formats.trimStart().startsWith('{') ? formats : resolve(formats) } : {}

/** Returns the formats of --formats or ODRADEK_FORMATS. @throws ConfigError that names the topic and the field */
export async function statedFormatsOf({ formats }: FormatsArguments): Promise<StatedFormats> {
  if (formats === '') throw new CommandError('--formats is empty: name a JSON file.')
  const given = formats ?? process.env.ODRADEK_FORMATS
  if (!given) return NO_FORMATS
  const { loadFormats } = await import('../../tools/initial-data/load-formats.ts')
  return loadFormats(given, formats === undefined ? 'ODRADEK_FORMATS' : '--formats', (message) => warn(`${message}.`))
}
