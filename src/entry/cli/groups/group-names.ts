import type { ClusterArgv } from '../common/command.ts'

/**
 * Makes a command require at least one group id, as an argument or with --group. Ids are parsed as strings, so that an
 * id like 007 keeps its zeros.
 */
export const groupNames = (yargs: ClusterArgv) =>
  yargs
    .positional('groups', { type: 'string', array: true, default: [], alias: 'group', describe: 'ids of groups' })
    .check(({ groups }) => groups.length !== 0 || 'Missing: the id of a group', false)
