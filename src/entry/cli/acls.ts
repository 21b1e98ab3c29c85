import { ExpectedError } from '../../../protocol/expected-error.ts'
import { printable } from '../../base/words.ts'
import { createAcls, deleteAcls, describeAcls } from '../../tools/client/acls.ts'
import { checkAll } from '../../tools/client/outcomes.ts'
import {
  type Acl,
  aclData,
  bindingsOf,
  type Entry,
  entryText,
  patternOf,
  patternText,
  principalOf,
  resourcesOf,
  resourceText,
} from './acl-words.ts'
import { keptRights } from './acls-kept.ts'
import { type ArgumentsOf, type ClusterArgv, command, commandGroup } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { jsonLine, jsonOption } from './common/json.ts'
import { bootstrapServer } from './common/options.ts'
import { withClient } from './common/with-client.ts'

type ChangeArguments = ArgumentsOf<ReturnType<typeof changeOptions>>

const PATTERNS = ['literal', 'prefixed', 'match', 'any'] as const
const several = { type: 'string', array: true, nargs: 1, default: [] as string[] } as const
const flag = { type: 'boolean', default: false } as const

const resourceOptions = (yargs: ClusterArgv, patterns: readonly string[]) =>
  yargs
    .option('topic', { ...several, describe: 'a topic, or * for all; may be repeated' })
    .option('group', { ...several, describe: 'a consumer group, or * for all; may be repeated' })
    .option('cluster', { ...flag, describe: 'the cluster itself' })
    .option('transactional-id', { ...several, describe: 'a transactional id, or * for all; may be repeated' })
    .option('delegation-token', { ...several, describe: 'a delegation token; may be repeated' })
    .option('user-principal', { ...several, describe: 'a user, such as User:alice; may be repeated' })
    .option('resource-pattern-type', {
      choices: patterns,
      default: 'literal',
      describe: 'literal for exact names, prefixed for all names that begin with the given ones',
    })

const listOptions = (yargs: ClusterArgv) =>
  resourceOptions(yargs, PATTERNS)
    .option('principal', {
      ...several,
      describe: 'only ACLs of this principal, such as User:alice',
    })
    .options(jsonOption)

const changeOptions = (patterns: readonly string[]) => (yargs: ClusterArgv) =>
  resourceOptions(yargs, patterns)
    .option('allow-principal', { ...several, describe: 'principal to allow, such as User:alice, or User:* for all' })
    .option('deny-principal', { ...several, describe: 'principal to deny, even if another ACL allows it' })
    .option('allow-host', { ...several, describe: 'allow connections from this address only' })
    .option('deny-host', { ...several, describe: 'deny connections from this address only' })
    .option('operation', {
      ...several,
      describe:
        'Read, Write, Create, Delete, Alter, Describe, ...; default: All, with which remove takes only an ACL for All',
    })
    .option('producer', { ...flag, describe: 'the operations that a producer to --topic needs' })
    .option('consumer', { ...flag, describe: 'the operations that a consumer of --topic in --group needs' })
    .option('idempotent', { ...flag, describe: 'with --producer: also what an idempotent producer needs' })

async function list({ bootstrapServer, principal, json, ...args }: ArgumentsOf<typeof listOptions>): Promise<void> {
  const resources = resourcesOf(args)
  const filters = resources.length > 0 ? resources.map(patternOf) : [{}]
  const wanted = new Set(principal.map(principalOf))
  const found = new Map<string, Acl[]>()
  await withClient(bootstrapServer, async (client) => {
    for (const filter of filters) {
      const acls = (await describeAcls(client, filter)).filter((acl) => wanted.size === 0 || wanted.has(acl.principal))
      const byResource = Map.groupBy(acls, (acl) => patternText(acl.resourceType, acl.resourceName, acl.patternType))
      for (const [resource, entries] of byResource) found.set(resource, entries)
    }
  })
  const sorted = [...found].sort().map(([resource, acls]) => [resource, acls.toSorted(byText)] as const)
  if (json) process.stdout.write(jsonLine(sorted.flatMap(([, acls]) => acls.map(aclData))))
  else for (const [resource, acls] of sorted) show('Current', resource, acls)
}

async function add({ bootstrapServer, ...args }: ChangeArguments): Promise<void> {
  const bindings = bindingsOf(args)
  if (bindings.some(({ entries }) => entries.length === 0))
    throw new CommandError('No principal given: add --allow-principal or --deny-principal.')
  const acls = bindings.flatMap(({ resource, entries }) =>
    entries.map((entry) => ({ ...patternOf(resource), ...entry })),
  )
  const outcomes = await withClient(bootstrapServer, (client) => createAcls(client, acls))
  checkAll(outcomes.map((outcome, index) => ({ ...outcome, about: `ACL ${entryText(acls[index]!)}` })))
  for (const { resource, entries } of bindings) show('Adding', resourceText(resource), entries)
}

async function remove({ bootstrapServer, ...args }: ChangeArguments): Promise<void> {
  const { allowPrincipal, denyPrincipal, allowHost, denyHost, operation, producer, consumer } = args
  const isSpecific = [...allowHost, ...denyHost, ...operation].length > 0 || producer || consumer
  // Options such as --operation and --allow-host need a principal, so fail if none is given. Kafka's kafka-acls would
  // instead ignore these options and remove all ACLs of the resource.
  if (isSpecific && [...allowPrincipal, ...denyPrincipal].length === 0)
    throw new CommandError(
      'No principal given: add --allow-principal or --deny-principal. ' +
        'To remove all ACLs of the resource, give only the resource.',
    )
  const filters = bindingsOf(args).flatMap(({ resource, entries }) =>
    entries.length > 0 ? entries.map((entry) => ({ ...patternOf(resource), ...entry })) : [patternOf(resource)],
  )
  await withClient(bootstrapServer, async (client) => {
    const removed = await deleteAcls(client, filters)
    process.stdout.write(`Removed ${removed.length} ACL${removed.length === 1 ? '' : 's'}.\n`)
    if (allowPrincipal.length === 0 && denyPrincipal.length > 0) return
    const kept = await keptRights(client, resourcesOf(args), allowPrincipal.map(principalOf)).catch((error) => {
      if (!(error instanceof ExpectedError)) throw error
      return [`The remaining ACLs could not be listed. ${error.message}`]
    })
    for (const line of kept) process.stderr.write(`${printable(line)}\n`)
  })
}

const byText = (one: Entry, other: Entry): number => (entryText(one) < entryText(other) ? -1 : 1)

/** Prints the ACLs of a resource exactly as kafka-acls does, spaces included. */
function show(verb: string, resource: string, entries: readonly Entry[]): void {
  const lines = entries.map((entry) => `\t${printable(entryText(entry))}`).join('\n')
  process.stdout.write(`${verb} ACLs for resource \`${printable(resource)}\`: \n ${lines} \n\n`)
}

/** Implements `odradek acls list|add|remove`, which has the same options and output as Kafka's kafka-acls. */
export const aclsCommand = commandGroup('acls', 'list, add and remove ACLs', bootstrapServer, [
  command('list', 'list all ACLs, or those of the given resources', listOptions, list),
  command('add', 'add ACLs that allow or deny operations', changeOptions(['literal', 'prefixed']), add),
  command(
    'remove',
    'remove ACLs; without a principal, all ACLs of the given resources',
    changeOptions(PATTERNS),
    remove,
  ),
])
