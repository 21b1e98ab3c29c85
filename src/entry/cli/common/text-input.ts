import { readUserText } from '../../../base/system/user-file.ts'
import { CommandError } from './command-error.ts'

/** Reads a text file named by the user. Throws a CommandError if the file cannot be read. */
export function readTextFile(path: string, maxBytes = Infinity): string {
  try {
    return readUserText(path, { maxBytes })
  } catch (error) {
    throw new CommandError(`${path} cannot be read: ${(error as Error).message}`)
  }
}

export function readJsonFile(path: string): unknown {
  const text = readTextFile(path)
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new CommandError(`${path} is not JSON: ${(error as Error).message}`)
  }
}
