import { shellWord } from './shell-word.ts'

/** Returns the command that shows which records of a partition in the log directory `dir` would be given up. */
export const acceptLossCommand = (dir: string, { topic, partition }: { topic: string; partition: number }): string =>
  `odradek storage accept-loss --data-dir ${shellWord(dir)} --topic ${shellWord(topic)} --partition ${partition}`
