import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Argv } from 'yargs'
import { DiskError } from '../../../base/disk.ts'
import { silentLogger } from '../../../base/logger.ts'
import { createSystem } from '../../../base/system/create-system.ts'
import { createSystemDisk } from '../../../base/system/disk.ts'
import { findProblems, findSharedProblems } from '../../../log/dirs/find-problems.ts'
import { PARTITION_METADATA_FILE, parseDirName } from '../../../log/file-names.ts'
import { createLogEnvironment } from '../../../log/shared/environment.ts'
import { SET_ASIDE_DIR } from '../../../log/shared/set-aside.ts'
import { command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { dumpFile, isKnownFile } from './dump-file.ts'

const dumpLogOptions = (yargs: Argv) =>
  yargs
    .positional('files', {
      type: 'string',
      array: true,
      demandOption: true,
      describe: 'files such as 00000000000000000000.log, or directories',
    })
    .option('records', { type: 'boolean', default: false, describe: 'also print the records' })
    .option('show-secrets', {
      type: 'boolean',
      default: false,
      describe: 'with --records, also print the passwords and SCRAM keys of the metadata log',
    })
    .option('verify', {
      type: 'boolean',
      default: false,
      describe: 'print only what is wrong with the logs in these directories',
    })

/**
 * Defines `odradek dump-log FILE...`, which prints the contents of log files. With --verify, it reports damage in them
 * instead.
 */
export const dumpLogCommand = command(
  'dump-log <files..>',
  'print the files of logs, or check them',
  dumpLogOptions,
  ({ files, records, showSecrets, verify }) => (verify ? verifyAll(files) : dumpAll(files, records, showSecrets)),
)

/**
 * Prints the log files at or below `paths`. A damaged, unreadable or unrecognized file does not stop the rest: all
 * problems are thrown together at the end, as one CommandError.
 */
function dumpAll(paths: readonly string[], records: boolean, showSecrets: boolean): void {
  const disk = createSystemDisk()
  const write = (text: string | Buffer) => void process.stdout.write(text)
  const problems: string[] = []
  for (const path of paths) {
    for (const file of filesBelow(path, problems)) {
      try {
        if (isKnownFile(file)) dumpFile(file, { disk, records, showSecrets, write })
        else if (file === path) {
          problems.push(`${path} is not a file of a log: expected a name such as 00000000000000000000.log.`)
        }
      } catch (error) {
        problems.push(error instanceof DiskError ? error.message : `${file} is damaged: ${(error as Error).message}`)
      }
    }
  }
  if (problems.length > 0) throw new CommandError(problems.join('\n'))
}

function verifyAll(paths: readonly string[]): void {
  const environment = createLogEnvironment(createSystem(), silentLogger)
  const unreadable: string[] = []
  const directories = new Set(paths.flatMap((path) => directoriesBelow(path, unreadable)))
  let [logs, problems] = [0, unreadable.length]
  for (const problem of unreadable) process.stdout.write(`${problem}\n`)
  for (const directory of directories) {
    const isLog = readdirSync(directory).some((name) => isSegment(name) || name === PARTITION_METADATA_FILE)
    if (isLog) logs++
    const found = isLog ? findProblems(environment, directory) : findSharedProblems(environment.disk, directory)
    for (const { file, problem } of found) {
      problems++
      process.stdout.write(`${join(directory, file)}: ${problem}\n`)
    }
  }
  if (problems > 0) throw new CommandError(`Found ${problems} ${problems === 1 ? 'problem' : 'problems'}.`)
  process.stdout.write(`Found no problems in ${logs} ${logs === 1 ? 'log' : 'logs'}.\n`)
}

const isSegment = (name: string): boolean => /^\d{20}\.(log|index)/.test(name)

/**
 * Runs `action`, which reads `path`. If the path cannot be read, adds the reason to `problems` and returns undefined.
 */
function attempt<T>(path: string, problems: string[], action: () => T): T | undefined {
  try {
    return action()
  } catch (error) {
    if (error instanceof CommandError) throw error
    problems.push(`${path} cannot be read: ${(error as Error).message}`)
    return undefined
  }
}

/** Returns the path itself if it is a file, or else all files below the directory, sorted by name. */
function filesBelow(path: string, problems: string[]): string[] {
  const names = attempt(path, problems, () => (statSync(path).isDirectory() ? readdirSync(path).sort() : [undefined]))
  return (names ?? []).flatMap((name) => (name === undefined ? [path] : filesBelow(join(path, name), problems)))
}

/** Returns the given directory and those below it. Records that are set aside or await deletion are no log. */
function directoriesBelow(path: string, problems: string[]): string[] {
  const entries = attempt(path, problems, () => {
    if (!statSync(path).isDirectory()) throw new CommandError(`--verify needs a directory, but ${path} is a file.`)
    return readdirSync(path, { withFileTypes: true })
  })
  if (entries === undefined) return []
  const below = entries
    .filter(
      (entry) => entry.isDirectory() && entry.name !== SET_ASIDE_DIR && parseDirName(entry.name)?.kind !== 'delete',
    )
    .map(({ name }) => join(path, name))
  return [path, ...below.flatMap((directory) => directoriesBelow(directory, problems))]
}
