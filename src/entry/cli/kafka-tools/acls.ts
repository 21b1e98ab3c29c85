import { createInterface } from 'node:readline/promises'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Acl } from '../../../metadata/acls.ts'
import { createAcls, deleteAcls, describeAcls } from '../../../tools/client/acls.ts'
import type { Client } from '../../../tools/client/client.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import {
  bindingsOf,
  type Entry,
  type EntryArguments,
  entryText,
  patternOf,
  patternText,
  principalOf,
  resourcesOf,
  resourceText,
} from '../acl-words.ts'
import { CommandError } from '../common/command-error.ts'
import { type CommandLine, UsageError } from './command-line.ts'
import { CONNECTION_OPTIONS, connected, NO_BOOTSTRAP_CONTROLLER } from './connection.ts'
import { javaText } from './java.ts'
import { print, type Tool } from './tool.ts'

const PATTERN_TYPES = ['LITERAL', 'PREFIXED', 'ANY', 'MATCH']
const RESOURCES = ['topic', 'group', 'cluster', 'transactional-id', 'delegation-token', 'user-principal']

export const tool: Tool = {
  about: 'This tool helps to manage acls on kafka.',
  options: {
    ...CONNECTION_OPTIONS,
    list: 'print the ACLs of the resources, or all ACLs',
    add: 'add ACLs',
    remove: 'remove ACLs',
    'topic NAME': 'a topic; this and the other resources may be repeated',
    'group NAME': 'a group',
    cluster: 'the cluster',
    'transactional-id ID': 'a transactional id',
    'delegation-token ID': 'a delegation token',
    'user-principal PRINCIPAL': 'a user, for the operations on delegation tokens',
    'resource-pattern-type TYPE': 'literal (the default) or prefixed; for --list and --remove also any or match',
    'allow-principal PRINCIPAL': 'a principal to allow, such as User:alice',
    'deny-principal PRINCIPAL': 'a principal to deny',
    'allow-host HOST': 'an address from which to allow; by default all',
    'deny-host HOST': 'an address from which to deny; by default all',
    'operation NAME': 'an operation such as Read; by default All',
    producer: 'the operations that a producer needs',
    consumer: 'the operations that a consumer needs',
    idempotent: 'with --producer: also IdempotentWrite on the cluster',
    'principal [PRINCIPAL]': 'list only the ACLs of this principal',
    force: 'remove without asking',
  },
  refused: {
    ...NO_BOOTSTRAP_CONTROLLER,
    'authorizer-properties': 'There is no ZooKeeper: give --bootstrap-server with the address of a broker.',
  },
  async run(line) {
    checkUsage(line)
    try {
      await connected(line, (client) => (line.has('add') ? add : line.has('remove') ? remove : list)(client, line))
      return true
    } catch (error) {
      if (!(error instanceof ExpectedError) || error instanceof UsageError) throw error
      print(`Error while executing ACL command: ${javaText(error)}`)
      return false
    }
  },
}

function checkUsage(line: CommandLine): void {
  const refuseIf = (isWrong: boolean, message: string) => {
    if (isWrong) throw new UsageError(message)
  }
  refuseIf(!line.has('bootstrap-server'), 'One of --bootstrap-server or --bootstrap-controller must be specified')
  refuseIf(
    line.given(['add', 'remove', 'list']).length !== 1,
    'Command must include exactly one action: --list, --add, --remove. ',
  )
  line.forbid('list', ['producer', 'consumer', 'allow-host', 'allow-principal', 'deny-host', 'deny-principal'])
  for (const role of ['producer', 'consumer']) line.forbid(role, ['operation', 'deny-principal', 'deny-host'])
  refuseIf(line.has('principal') && !line.has('list'), 'The --principal option is only available if --list is set')
  refuseIf(line.has('producer') && !line.has('topic'), 'With --producer you must specify a --topic')
  refuseIf(
    line.has('idempotent') && !line.has('producer'),
    'The --idempotent option is only available if --producer is set',
  )
  const isBeyondConsumer = !line.has('producer') && line.given(['cluster', 'transactional-id']).length > 0
  refuseIf(
    line.has('consumer') && (!line.has('topic') || !line.has('group') || isBeyondConsumer),
    'With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.',
  )
  const type = patternTypeOf(line)
  refuseIf(
    !PATTERN_TYPES.includes(type),
    `Cannot parse argument '${line.text('resource-pattern-type')}' of option resource-pattern-type`,
  )
  refuseIf(
    line.has('add') && (type === 'ANY' || type === 'MATCH'),
    `A '--resource-pattern-type' value of '${type}' is not valid when adding acls.`,
  )
  refuseIf(
    !line.has('list') && line.given(RESOURCES).length === 0,
    'You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>',
  )
  refuseIf(
    line.has('add') && line.given(['allow-principal', 'deny-principal']).length === 0,
    'You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.',
  )
}

const patternTypeOf = (line: CommandLine): string => (line.text('resource-pattern-type') ?? 'literal').toUpperCase()

const argumentsOf = (line: CommandLine): EntryArguments => ({
  topic: line.all('topic'),
  group: line.all('group'),
  cluster: line.has('cluster'),
  transactionalId: line.all('transactional-id'),
  delegationToken: line.all('delegation-token'),
  userPrincipal: line.all('user-principal'),
  resourcePatternType: patternTypeOf(line),
  allowPrincipal: line.all('allow-principal'),
  denyPrincipal: line.all('deny-principal'),
  allowHost: line.all('allow-host'),
  denyHost: line.all('deny-host'),
  operation: line.all('operation'),
  producer: line.has('producer'),
  consumer: line.has('consumer'),
  idempotent: line.has('idempotent'),
})

const entryLines = (entries: readonly Entry[]): string =>
  [...new Set(entries.map((entry) => `\t${entryText(entry)}`))].join('\n')

async function add(client: Client, line: CommandLine): Promise<void> {
  for (const { resource, entries } of bindingsOf(argumentsOf(line))) {
    const existing = new Set((await describeAcls(client, patternOf(resource))).map(entryText))
    for (const entry of entries.map(entryText))
      if (existing.has(entry)) print(`Acl (pattern=${resourceText(resource)}, entry=${entry}) already exists.`)
    const missing = entries.filter((entry) => !existing.has(entryText(entry)))
    if (missing.length === 0) continue
    print(`Adding ACLs for resource \`${resourceText(resource)}\`: `, ` ${entryLines(missing)}`, '')
    checkAll(
      await createAcls(
        client,
        missing.map((entry) => ({ ...patternOf(resource), ...entry })),
      ),
    )
  }
}

async function remove(client: Client, line: CommandLine): Promise<void> {
  for (const { resource, entries } of bindingsOf(argumentsOf(line))) {
    const what = entries.length === 0 ? 'delete all ACLs for' : `remove ACLs: \n ${entryLines(entries)} \n from`
    const question = `Are you sure you want to ${what} resource filter \`${resourceText(resource)}\`? (y/n)`
    if (!line.has('force') && !(await isConfirmed(question))) continue
    await deleteAcls(
      client,
      (entries.length === 0 ? [{}] : entries).map((entry) => ({ ...patternOf(resource), ...entry })),
    )
  }
}

async function isConfirmed(question: string): Promise<boolean> {
  if (!process.stdin.isTTY) throw new CommandError('There is no terminal on which to confirm the removal: add --force.')
  const terminal = createInterface({ input: process.stdin, output: process.stdout })
  try {
    return (await terminal.question(`${question}\n`)).toLowerCase() === 'y'
  } finally {
    terminal.close()
  }
}

async function list(client: Client, line: CommandLine): Promise<void> {
  const filters = resourcesOf(argumentsOf(line)).map(patternOf)
  const found = await Promise.all((filters.length > 0 ? filters : [{}]).map((filter) => describeAcls(client, filter)))
  const principals = line.all('principal').map(principalOf)
  if (principals.length === 0) printAcls(found.flat())
  for (const principal of principals) {
    print(`ACLs for principal \`${principal}\``)
    printAcls(found.flat().filter((acl) => acl.principal === principal))
  }
}

function printAcls(acls: readonly Acl[]): void {
  for (const [pattern, entries] of Map.groupBy(acls, (acl) =>
    patternText(acl.resourceType, acl.resourceName, acl.patternType),
  ))
    print(`Current ACLs for resource \`${pattern}\`:`, entryLines(entries), '')
}
