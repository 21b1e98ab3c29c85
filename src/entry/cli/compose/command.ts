import { chmodSync, readFileSync, realpathSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import type { Argv } from 'yargs'
import { markedEncoding } from '../../../base/text-file.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { writeOut } from '../common/standard-output.ts'
import { readTextFile } from '../common/text-input.ts'

const MAX_FILE_BYTES = 1024 * 1024

const composeOptions = (yargs: Argv) =>
  yargs
    .positional('file', { type: 'string', demandOption: true, describe: 'a file such as docker-compose.yml' })
    .option('write', { type: 'boolean', default: false, describe: 'change the file instead of printing it' })
    .option('image', {
      type: 'string',
      default: 'odradek',
      requiresArg: true,
      describe: 'name of the image of Odradek',
    })
    .epilogue('The exit code is 1 if the result would not work. A file may have up to 1 MiB and 500 services.')

/**
 * Implements `odradek compose FILE`, which prints a Docker Compose file with its Kafka services replaced by Odradek.
 */
export const composeCommand = command(
  'compose <file>',
  'print a compose file with Odradek in place of Kafka, ZooKeeper, schema registry and UI',
  composeOptions,
  compose,
)

async function compose({ file, write, image }: ArgumentsOf<typeof composeOptions>): Promise<void> {
  const { YamlFile } = await import('./yaml-file.ts')
  const { Conversion } = await import('../../docker/compose/convert.ts')
  const text = readTextFile(file, MAX_FILE_BYTES)
  const yaml = new YamlFile(file, text.replaceAll('\r\n', '\n'))
  const content = yaml.read()
  const conversion = new Conversion(content, image)
  const { refusal, report } = conversion
  if (refusal !== undefined) throw yaml.errorAt('services', refusal)
  conversion.run()
  const original = statSync(file).isFile() ? readFileSync(file) : Buffer.alloc(0)
  const printed = report.has('changed') ? yaml.print(content) : text
  const bytes = encodedLike(original, text.includes('\r\n') ? printed.replace(/\r?\n/g, '\r\n') : printed)
  if (!write) await writeOut(bytes)
  else if (report.has('changed') && !report.has('blocked')) replaceFile(file, bytes)
  const lines = report.has('changed') ? report.lines : ['The file already uses Odradek.', ...report.lines]
  process.stderr.write(`${lines.join('\n')}\n`)
  if (report.has('blocked'))
    throw new CommandError(
      `The result would not work: correct what is blocked.${write ? ` ${file} is unchanged; without --write the result is printed.` : ''}`,
    )
}

/** Encodes text with the encoding and the byte-order mark of the original file. */
function encodedLike(original: Buffer, text: string): Buffer {
  const encoding = markedEncoding(original)
  if (encoding === undefined) return Buffer.from(text)
  const marked = Buffer.from(`\ufeff${text}`, encoding === 'utf-8' ? 'utf8' : 'utf16le')
  return encoding === 'utf-16be' ? marked.swap16() : marked
}

/**
 * Replaces a file atomically, so that the original survives if the disk is full. The file's mode is preserved. If the
 * path is a symbolic link, the link's target is replaced.
 */
function replaceFile(file: string, bytes: Buffer): void {
  const target = realpathSync(file)
  const temporary = `${target}.${process.pid}.tmp`
  try {
    const { mode } = statSync(target)
    writeFileSync(temporary, bytes, { mode, flag: 'wx', flush: true })
    // The umask may have removed permissions from the new file.
    if (statSync(temporary).mode !== mode) chmodSync(temporary, mode)
    renameSync(temporary, target)
  } catch (cause) {
    rmSync(temporary, { force: true })
    throw new CommandError(`${file} cannot be written: ${(cause as Error).message}.`, { cause })
  }
}
