// Words a denial and its remedy, for the log, `watch` and `doctor`.
import type { Denial, DenyRule } from '../../protocol/denial.ts'
import type { ClusterCommands } from '../base/advice.ts'
import { MAX_TEXT } from '../base/bounded.ts'
import { printable } from '../base/words.ts'

/** Spells DESCRIBE_CONFIGS as the commands do: DescribeConfigs. */
export const operationWord = (operation: string): string =>
  operation.toLowerCase().replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase())

const nounOf = (resourceType: string): string => resourceType.toLowerCase().replaceAll('_', ' ')

export function resourceText({ resourceType, name }: Pick<Denial, 'resourceType' | 'name'>): string {
  if (resourceType === 'CLUSTER') return 'the cluster'
  return name === undefined ? `a ${nounOf(resourceType)}` : `${nounOf(resourceType)} ${name}`
}

/** Such as `User:alice is denied Write on topic orders`. */
export const denialText = (denial: Denial): string =>
  `${denial.principal} ${denial.isLifted ? 'was' : 'is'} denied ${operationWord(denial.operation)} on ${resourceText(denial)}`

function ruleText({ principal, host, operation, name, isPrefix }: DenyRule, resourceType: string): string {
  const resource = isPrefix ? `the prefix ${name}` : resourceText({ resourceType, name })
  return `Deny ${operationWord(operation)} on ${resource} for ${principal} from ${host === '*' ? 'any host' : host}`
}

const CAUTIONS: Readonly<Record<string, string>> = {
  'CLUSTER ALTER': 'With this right a user can change all ACLs and passwords. ',
  'CLUSTER CLUSTER_ACTION': 'Only nodes need this right, and it lets them read all topics. ',
  'CLUSTER IDEMPOTENT_WRITE': 'Write on any topic includes this right. ',
  'USER CREATE_TOKENS': 'With this right a user can act as the other one. ',
}

/** In an ACL `*` means all. A command also loses the spaces around a name, and a long name was shortened. */
const fitsCommand = (name: string): boolean =>
  !['', '*', 'User:*'].includes(name) &&
  name === name.trim() &&
  name === printable(name) &&
  // A log in JSON doubles the backslash that quotes an apostrophe, and a shell would then run the rest.
  !(name.includes("'") && /[;&|`$<>()]/.test(name)) &&
  !(name.length === MAX_TEXT && name.endsWith('...'))

/** The command allows just what was denied. It is missing where no ACL would help, or one would allow more. */
export function remedyOfDenial(denial: Denial, commands: ClusterCommands): { advice: string; command?: string } {
  const { principal, operation, resourceType, name = '', rule } = denial
  if (denial.isLifted) return { advice: 'The ACLs allow it now.' }
  if (rule === 'hidden') return { advice: 'A Deny rule decides, which only users with Describe on the cluster see.' }
  if (rule) return { advice: `This rule decides, whatever others allow: ${ruleText(rule, resourceType)}.` }
  if (denial.name === undefined) return { advice: `The request does not say which ${nounOf(resourceType)}.` }
  if (!fitsCommand(principal) || !fitsCommand(name))
    return { advice: 'No command can allow just this name: correct it in the client.' }
  const anonymous = principal === 'User:ANONYMOUS' ? 'That user is every client without a login. ' : ''
  return {
    advice: `${anonymous}${CAUTIONS[`${resourceType} ${operation}`] ?? ''}If the user should have this right:`,
    command: commands.allow(principal, operationWord(operation), resourceType, name),
  }
}

/** Returns the denial and its remedy as sentences. A command comes last, without a full stop. */
export function explainDenial(denial: Denial, commands: ClusterCommands): string {
  const { advice, command = '' } = remedyOfDenial(denial, commands)
  return `${denialText(denial)}. ${advice} ${command}`.trim()
}
