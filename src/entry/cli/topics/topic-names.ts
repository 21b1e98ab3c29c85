import type { ClusterArgv } from '../common/command.ts'

/**
 * Lets a command take topic names as arguments or with --topic. The names are parsed as strings, so that a name like
 * 007 keeps its zeros.
 */
export const topicNames = (yargs: ClusterArgv, describe = 'names of topics') =>
  yargs.positional('topics', { type: 'string', array: true, default: [], alias: 'topic', describe })

export const someTopics = (yargs: ClusterArgv, describe?: string) =>
  topicNames(yargs, describe).check(({ topics }) => topics.length !== 0 || 'Missing: the name of a topic', false)
