import type { Argv, InferredOptionTypes } from 'yargs'
import { SCHEMA_TYPES, type SchemaReference, type SchemaType } from '../../registry/formats/schema.ts'
import type { RegisteredSchema } from '../../registry/records/lookup.ts'
import { type RegistryClient, subjectPath } from '../../registry/records/registry-client.ts'
import { typeOfSchemaFile } from '../../registry/schema-files.ts'
import { type ArgumentsOf, command, commandGroup } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { jsonOption } from './common/json.ts'
import { keyValue, table } from './common/options.ts'
import { writeOut } from './common/standard-output.ts'
import { readTextFile } from './common/text-input.ts'
import { type RegistryArguments, registryClient, registryOptions } from './registry-options.ts'

type FileArguments = ArgumentsOf<typeof fileOptions>
type Version = RegisteredSchema & { readonly subject: string; readonly version: number }

type RegistryArgv = Argv<InferredOptionTypes<typeof registryOptions>>

const run =
  <Arguments extends RegistryArguments>(textOf: (client: RegistryClient, args: Arguments) => Promise<string>) =>
  async (args: Arguments) =>
    writeOut(Buffer.from(await textOf(registryClient(args), args)))

const SUBJECT = { type: 'string', describe: 'such as orders-value' } as const
const NUMBER = { type: 'string', describe: 'number of the version' } as const

const readOptions = (yargs: RegistryArgv) => yargs.positional('subject', SUBJECT).options(jsonOption)

const showOptions = (yargs: RegistryArgv) =>
  readOptions(yargs)
    .positional('number', NUMBER)
    .option('id', { type: 'number', conflicts: 'subject', describe: 'print the schema with this id instead' })
    .check(({ subject, id }) => subject !== undefined || id !== undefined || 'Missing: a subject, or --id', false)

const fileOptions = (yargs: RegistryArgv) =>
  yargs
    .positional('subject', { ...SUBJECT, demandOption: true })
    .positional('file', {
      type: 'string',
      demandOption: true,
      describe: 'a file such as order.avsc, order.proto or order.json',
    })
    .option('type', {
      type: 'string',
      choices: SCHEMA_TYPES,
      coerce: (type: string) => String(type).toUpperCase() as SchemaType,
      describe: 'by default from the name and the text of the file',
    })
    .option('reference', {
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: 'NAME=SUBJECT or NAME=SUBJECT:VERSION for a type, import or $ref; may be repeated',
    })
    .option('normalize', { type: 'boolean', default: false, describe: 'ignore the order of properties and imports' })

const deleteOptions = (yargs: RegistryArgv) =>
  yargs
    .positional('subject', { ...SUBJECT, demandOption: true })
    .positional('number', NUMBER)
    .option('permanent', {
      type: 'boolean',
      default: false,
      describe: 'also forget the ids, so that records with them cannot be read any more',
    })

const versionPath = (subject: string, version: string | number = 'latest') =>
  `${subjectPath(subject)}/versions/${encodeURIComponent(version)}`

async function list(client: RegistryClient, { subject, json }: ArgumentsOf<typeof readOptions>): Promise<string> {
  const versions =
    subject === undefined
      ? await client.request<Version[]>('GET', '/schemas?latestOnly=true&limit=-1')
      : await versionsOf(client, subject)
  const rows = versions.map(({ subject, version, id, schemaType = 'AVRO' }) => ({ subject, version, id, schemaType }))
  return json ? `${JSON.stringify(rows)}\n` : table(['SUBJECT', 'VERSION', 'ID', 'TYPE'], rows.map(Object.values))
}

async function versionsOf(client: RegistryClient, subject: string): Promise<Version[]> {
  const versions: Version[] = []
  for (const number of await client.request<number[]>('GET', `${subjectPath(subject)}/versions`))
    versions.push(await client.request('GET', versionPath(subject, number)))
  return versions
}

async function show(
  client: RegistryClient,
  { subject, number, id, json }: ArgumentsOf<typeof showOptions>,
): Promise<string> {
  const found = await client.request<Version>(
    'GET',
    id === undefined ? versionPath(subject!, number) : `/schemas/ids/${id}`,
  )
  return `${json ? JSON.stringify(found) : found.schema.trimEnd()}\n`
}

async function requestOf(client: RegistryClient, { file, type, reference }: FileArguments): Promise<object> {
  const schema = readTextFile(file)
  const references: SchemaReference[] = []
  for (const pair of reference) {
    const [name, target] = keyValue('reference', pair)
    const [, subject = target, number] = /^(.+):(\d+)$/.exec(target) ?? []
    references.push({
      name,
      subject,
      version: (await client.request<Version>('GET', versionPath(subject, number))).version,
    })
  }
  return { schema, schemaType: type ?? typeOfSchemaFile(file, schema), references }
}

/**
 * Returns a `catch` handler for when the registry rejects a schema. The handler rewords the error for command-line
 * users: the new message names the file, and refers to --type instead of the REST field `schemaType`.
 */
const inFile =
  ({ file }: FileArguments) =>
  (cause: Error & { errorCode?: number }): never => {
    if (!/^(?:409|422)/.test(String(cause.errorCode))) throw cause
    throw new CommandError(`${file}: ${cause.message.replace('set schemaType to', 'give --type')}`, { cause })
  }

async function register(client: RegistryClient, args: FileArguments): Promise<string> {
  const { subject, normalize } = args
  const request = await requestOf(client, args)
  await client.request('POST', `${subjectPath(subject)}/versions?normalize=${normalize}`, request).catch(inFile(args))
  // Look the schema up in a second request, since some registries omit the version from the registration response.
  const { id, version } = await client.request<Version>(
    'POST',
    `${subjectPath(subject)}?normalize=${normalize}`,
    request,
  )
  return `${args.file} is version ${version} of ${subject}, with the id ${id}.\n`
}

async function check(client: RegistryClient, args: FileArguments): Promise<string> {
  const { subject, file, normalize } = args
  const { is_compatible, messages = [] } = await client
    .request<{ is_compatible: boolean; messages?: string[] }>(
      'POST',
      `/compatibility${subjectPath(subject)}/versions?verbose=true&normalize=${normalize}`,
      await requestOf(client, args),
    )
    .catch(inFile(args))
  if (!is_compatible) throw new CommandError([`${file} is not compatible with ${subject}:`, ...messages].join('\n  '))
  const isNew = (await client.get(`${subjectPath(subject)}/versions`)) === undefined
  return isNew
    ? `${file} is valid, and ${subject} has no version to compare it with.\n`
    : `${file} is compatible with ${subject}.\n`
}

async function remove(
  client: RegistryClient,
  { subject, number, permanent }: ArgumentsOf<typeof deleteOptions>,
): Promise<string> {
  // Resolve `latest` to a version number first. A permanent deletion takes two requests, and after the first of them
  // (the soft deletion), `latest` would mean another version.
  const version = number === 'latest' ? (await client.request<Version>('GET', versionPath(subject))).version : number
  const path = version === undefined ? subjectPath(subject) : versionPath(subject, version)
  // The registry requires a soft deletion before a permanent one. For a permanent deletion, ignore the errors that mean
  // "already soft-deleted" (40404 and 40406).
  const soft = await client.request<number | number[]>('DELETE', path).catch((error) => {
    if (!permanent || ![40404, 40406].includes(error.errorCode)) throw error
  })
  const numbers = [permanent ? await client.request('DELETE', `${path}?permanent=true`) : soft].flat()
  return `Deleted ${numbers.length === 1 ? 'version' : 'versions'} ${numbers.join(', ')} of ${subject}${permanent ? ' permanently' : ''}.\n`
}

/** Defines `odradek schemas list|show|register|check|delete`, which manages the schemas in a schema registry. */
export const schemasCommand = commandGroup(
  'schemas',
  'list, show, register, check and delete the schemas of a schema registry',
  registryOptions,
  [
    command(
      'list [subject]',
      'list the latest version of each subject, or the versions of one',
      readOptions,
      run(list),
    ),
    command('show [subject] [number]', 'print a version of a subject; the latest by default', showOptions, run(show)),
    command('register <subject> <file>', 'add the schema of a file to a subject', fileOptions, run(register)),
    command(
      'check <subject> <file>',
      'exit with 1 unless the subject would accept the schema',
      fileOptions,
      run(check),
    ),
    command('delete <subject> [number]', 'delete a subject, or one version', deleteOptions, run(remove)),
  ],
)
