import type { SizedCache } from '../../base/bounded.ts'
import type { Route } from '../../http/routes.ts'
import { Candidate } from '../candidate.ts'
import { contentJson, type JsonObject, propertyOf } from '../content.ts'
import { deleteSubject, deleteVersion } from '../deletion.ts'
import { schemaNotFound, subjectNotFound } from '../errors.ts'
import { SCHEMA_TYPES } from '../formats/schema.ts'
import { countingRecords } from '../index-counting.ts'
import { type JobRunner, textsIn } from '../jobs/runner.ts'
import { type Registered, register } from '../registration.ts'
import { configOf, deleteConfig, deleteMode, modeOf, setConfig, setMode } from '../settings.ts'
import { contextOf, memoryOfVersion, type RegistryState, type Version } from '../state.ts'
import type { Decide, Store } from '../store.ts'
import { flag, modeIn, page, schemaRequestOf, settingsOf, subjectOf, versionOf } from './requests.ts'

export interface Call {
  readonly path: Readonly<Record<string, string>>
  readonly query: URLSearchParams
  readonly body: JsonObject
  /** The name and version of the client software from the HTTP headers, such as `python/2.16.2`. */
  readonly client: string | undefined
  readonly store: Store
  readonly jobs: JobRunner
  /** A cache of the Base64 descriptors of the most recently requested Protobuf schemas. */
  readonly descriptors: SizedCache<Version, string>
}

/** A route of the REST API, which either reads or changes the registry's state. Its result is sent as JSON. */
export type Endpoint = Pick<Route, 'method' | 'path'> & {
  /**
   * Overrides the default JSON serialization of the result: `text` sends a string as it is, and `list` sends an array
   * item by item.
   */
  readonly form?: 'text' | 'list'
} & ({ read(state: RegistryState, call: Call): unknown } | { write(call: Call): Decide<unknown> })

const subjectIn = (state: RegistryState, { path }: Call): string => state.resolve(subjectOf(path.subject!))

const versionIn = (state: RegistryState, call: Call): Version =>
  state.get(subjectIn(state, call), versionOf(call.path.version!), flag(call.query, 'deleted'))

/** Finds the schema whose id or GUID is given in the request's URL path. */
function schemaIn(state: RegistryState, { path: { id, guid }, query }: Call): Version {
  const found = guid ? state.byGuid(guid) : /^\d+$/.test(id!) && state.byId(Number(id), query.get('subject') ?? '')
  if (!found) throw schemaNotFound(guid ?? id!)
  return found
}

/**
 * Replaces the text of a Protobuf schema with its Base64 descriptor if the request has the query parameter
 * `format=serialized`. Confluent's clients send this parameter.
 */
async function formatted(state: RegistryState, version: Version, { query, jobs, descriptors }: Call): Promise<Version> {
  if (version.schemaType !== 'PROTOBUF' || query.get('format')?.toLowerCase() !== 'serialized') return version
  const schema = descriptors.get(version) ?? (await jobs.run('serialize', { schema: textsIn(state, version) }))
  // Count the key, `version`, in the size of this cache entry, because the cache keeps the key in memory even after the
  // registry has deleted the schema version.
  descriptors.set(version, schema, schema.length + memoryOfVersion(version.stored))
  return { ...version, schema }
}

type Shown = Registered & Partial<Pick<Version, 'deleted' | 'messageIndexes'>>

/**
 * Returns a schema as JSON for a response. The field `messageIndexes` is Odradek's addition to Confluent's API. It
 * tells a decoder how producers number the schema's Protobuf message types: with or without the hidden types of `map`
 * fields.
 */
const schemaJson = (found: Shown): JsonObject => ({ ...contentJson(found), messageIndexes: found.messageIndexes })

const versionJson = (found: Shown): JsonObject => {
  const { subject, version, id, guid, deleted } = found
  return { subject, version, id, guid, ...schemaJson(found), ...(deleted && { deleted }) }
}

const usesIn = (state: RegistryState, call: Call): Version[] =>
  state.usesOf(schemaIn(state, call), flag(call.query, 'deleted'))

const distinct = <T>(items: readonly T[]): T[] => [...new Set(items)]

function subjectsIn(state: RegistryState, { query }: Call): string[] {
  // A context is a namespace for subjects. The prefix `:*:` selects all contexts, and `:.:` selects the default
  // context.
  const isDefaultContext = query.get('subjectPrefix')?.startsWith(':.:')
  const prefix = (query.get('subjectPrefix') ?? '').replace(/^:[*.]:/, '')
  const onlyDeleted = flag(query, 'deletedOnly')
  return state
    .subjects(onlyDeleted || flag(query, 'deleted'))
    .filter((subject) => !isDefaultContext || contextOf(subject) === '.')
    .filter(
      (subject) => subject.replace(/^:\.:/, '').startsWith(prefix) && !(onlyDeleted && state.find(subject, 'latest')),
    )
}

function versionsIn(state: RegistryState, call: Call): Version[] {
  const subject = subjectIn(state, call)
  const onlyDeleted = flag(call.query, 'deletedOnly')
  const versions = state.versionsOf(subject, onlyDeleted || flag(call.query, 'deleted'))
  if (versions.length === 0) throw subjectNotFound(subject)
  return onlyDeleted ? versions.filter(({ deleted }) => deleted) : versions
}

function allSchemas(state: RegistryState, call: Call): JsonObject[] {
  const { query } = call
  const versions = subjectsIn(state, call).flatMap((subject) =>
    state.versionsOf(subject, flag(query, 'deleted')).slice(flag(query, 'latestOnly') ? -1 : 0),
  )
  return page(query, versions).map(versionJson)
}

const candidateIn = (state: RegistryState, call: Call): Promise<Candidate> =>
  Candidate.of(state, call.jobs, subjectIn(state, call), schemaRequestOf(call.body, call.query, call.client))

async function lookUp(state: RegistryState, call: Call): Promise<JsonObject> {
  const withDeleted = flag(call.query, 'deleted')
  const { subject } = state.get(subjectIn(state, call), 'latest', withDeleted)
  const candidate = await candidateIn(state, call)
  const found = await candidate.findVersion(withDeleted)
  if (found === undefined) throw schemaNotFound()
  const note = (now: RegistryState) => ({
    records: now.find(subject, found.version) === found ? countingRecords(now, found, candidate.counting) : [],
    result: undefined,
  })
  // Clients differ in how they compute the message indexes in Protobuf records (see index-counting.ts). Store this
  // client's method, so that its records can be decoded. This request may be the only chance, since some clients never
  // register a schema. The response does not wait for the write.
  if (note(state).records.length > 0) call.store.write(note).catch(() => {})
  return versionJson(await formatted(state, found, call))
}

async function latestWithMetadata(state: RegistryState, call: Call): Promise<JsonObject> {
  const values = call.query.getAll('value')
  const fits = (version: Version) =>
    call.query.getAll('key').every((key, at) => propertyOf(version, key) === values[at])
  const found = versionsIn(state, call).findLast(fits)
  if (found === undefined) throw schemaNotFound()
  return versionJson(await formatted(state, found, call))
}

/** Checks a schema's compatibility with a subject. If the subject has no versions yet, any valid schema passes. */
async function checkCompatibility(state: RegistryState, call: Call): Promise<JsonObject> {
  const name = call.path.version === undefined ? undefined : versionOf(call.path.version)
  const subject = subjectIn(state, call)
  const named = name === 'latest' ? state.versionsOf(subject).slice(-1) : name && [state.get(subject, name)]
  const candidate = await candidateIn(state, call)
  candidate.checkCompiles()
  const messages = await candidate.incompatibilities(named || candidate.predecessors())
  return { is_compatible: messages.length === 0, ...(flag(call.query, 'verbose') && { messages }) }
}

/** Wraps a registry operation (`decide`) so that its result is converted to a REST response body. */
const withResult =
  <T>(decide: Decide<T>, json: (result: T) => unknown): Decide<unknown> =>
  async (state, ids) => {
    const decision = await decide(state, ids)
    return { ...decision, result: json(decision.result) }
  }

const SUBJECT = '/subjects/{subject}'
const VERSION = `${SUBJECT}/versions/{version}`

/**
 * Returns the routes under /config and /mode.
 * @param suffix the part of the path that names a subject, or an empty string for the routes of the global settings
 */
function settingsEndpoints(suffix: string): Endpoint[] {
  const scope = (state: RegistryState, { path: { subject = ':.:' } }: Call) =>
    subject === ':.:' ? null : state.unqualified(subjectOf(subject))
  const orGlobal = ({ query }: Call) => flag(query, 'defaultToGlobal')
  const asJson = (mode: string) => ({ mode })
  const config = `/config${suffix}`
  const mode = `/mode${suffix}`
  return [
    { method: 'GET', path: config, read: (state, call) => configOf(state, scope(state, call), orGlobal(call)) },
    {
      method: 'PUT',
      path: config,
      write: (call) => {
        const change = settingsOf(call.body)
        const { compatibilityLevel: compatibility, ...others } = change
        return (state) => ({ ...setConfig(state, scope(state, call), change), result: { compatibility, ...others } })
      },
    },
    { method: 'DELETE', path: config, write: (call) => (state) => deleteConfig(state, scope(state, call)) },
    { method: 'GET', path: mode, read: (state, call) => asJson(modeOf(state, scope(state, call), orGlobal(call))) },
    {
      method: 'PUT',
      path: mode,
      write: (call) =>
        withResult((state) => setMode(state, scope(state, call), modeIn(call.body), flag(call.query, 'force')), asJson),
    },
    {
      method: 'DELETE',
      path: mode,
      write: (call) => withResult((state) => deleteMode(state, scope(state, call)), asJson),
    },
  ]
}

const contentOfSchema = async (state: RegistryState, call: Call) =>
  schemaJson(await formatted(state, schemaIn(state, call), call))

export const ENDPOINTS: readonly Endpoint[] = [
  { method: 'GET', path: '/schemas/ids/{id}', read: contentOfSchema },
  { method: 'GET', path: '/schemas/guids/{guid}', read: contentOfSchema },
  {
    method: 'GET',
    path: '/schemas/ids/{id}/schema',
    form: 'text',
    read: async (state, call) => (await contentOfSchema(state, call)).schema,
  },
  {
    method: 'GET',
    path: '/schemas/ids/{id}/versions',
    read: (state, call) => page(call.query, usesIn(state, call)).map(({ subject, version }) => ({ subject, version })),
  },
  {
    method: 'GET',
    path: '/schemas/ids/{id}/subjects',
    read: (state, call) => page(call.query, distinct(usesIn(state, call).map(({ subject }) => subject))),
  },
  {
    method: 'GET',
    path: '/schemas/guids/{guid}/ids',
    read: (state, call) => [schemaIn(state, call)].map(({ subject, id }) => ({ context: contextOf(subject), id })),
  },
  { method: 'GET', path: '/schemas/types', read: () => SCHEMA_TYPES },
  { method: 'GET', path: '/schemas', form: 'list', read: allSchemas },
  { method: 'GET', path: '/subjects', read: (state, call) => page(call.query, subjectsIn(state, call)) },
  { method: 'POST', path: SUBJECT, read: lookUp },
  {
    method: 'DELETE',
    path: SUBJECT,
    write: (call) => (state) => deleteSubject(state, subjectIn(state, call), flag(call.query, 'permanent')),
  },
  { method: 'GET', path: `${SUBJECT}/metadata`, read: latestWithMetadata },
  {
    method: 'GET',
    path: `${SUBJECT}/versions`,
    read: (state, call) => page(call.query, versionsIn(state, call)).map(({ version }) => version),
  },
  {
    method: 'POST',
    path: `${SUBJECT}/versions`,
    write: ({ jobs, path, body, query, client }) =>
      withResult(register(jobs, subjectOf(path.subject!), schemaRequestOf(body, query, client)), versionJson),
  },
  {
    method: 'GET',
    path: VERSION,
    read: async (state, call) => versionJson(await formatted(state, versionIn(state, call), call)),
  },
  {
    method: 'DELETE',
    path: VERSION,
    write: (call) => (state) =>
      deleteVersion(state, subjectIn(state, call), versionOf(call.path.version!), flag(call.query, 'permanent')),
  },
  {
    method: 'GET',
    path: `${VERSION}/schema`,
    form: 'text',
    read: async (state, call) => (await formatted(state, versionIn(state, call), call)).schema,
  },
  {
    method: 'GET',
    path: `${VERSION}/referencedby`,
    read: (state, call) => page(call.query, distinct(state.referrersOf(versionIn(state, call)).map(({ id }) => id))),
  },
  { method: 'POST', path: `/compatibility${SUBJECT}/versions`, read: checkCompatibility },
  { method: 'POST', path: `/compatibility${VERSION}`, read: checkCompatibility },
  ...settingsEndpoints(''),
  ...settingsEndpoints('/{subject}'),
  { method: 'GET', path: '/contexts', read: (state) => distinct(['.', ...state.subjects().map(contextOf)]) },
  { method: 'GET', path: '/', read: () => ({}) },
]
