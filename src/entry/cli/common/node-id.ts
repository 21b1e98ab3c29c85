import { CommandError } from './command-error.ts'

/** As a number, yargs would read an empty shell variable as 0, which is a node of many clusters. */
export function parseNodeId(text: string): number {
  if (!/^\d+$/.test(text)) throw new CommandError(`"${text}" is not a node id: write a whole number.`)
  return Number(text)
}
