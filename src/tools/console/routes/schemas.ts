import { oneOfTexts, optional, required } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { list, text } from '../../../http/shape.ts'
import { apparentType } from '../../../registry/formats/apparent-type.ts'
import { SCHEMA_TYPES } from '../../../registry/formats/schema.ts'
import { subjectPath } from '../../../registry/records/registry-client.ts'
import { Done, Registered, Sample, SchemaVersion, Subject, Subjects } from '../answers.ts'
import { byName, type Call, endpoint, registryOf } from '../endpoint.ts'
import { checkName } from '../names.ts'
import { checkShown, shownField } from '../outdated.ts'
import type { Registry } from '../registry.ts'
import { checkReadable, mayChangeSchemas, readableSubjects } from '../schema-rights.ts'

const DEFAULT_SUBJECTS = 100
const MAX_SUBJECTS = 1000
/** The number of concurrent requests to the schema registry while the details of the listed subjects are loaded. */
const SUBJECTS_AT_ONCE = 8
/**
 * The size limit of a request body that contains a schema. The limit leaves room for the largest schema that the
 * registry accepts, even after the schema's quotation marks and line breaks have been escaped.
 */
const MAX_SCHEMA_BODY_BYTES = 2_500_000

const NAME = required('string', 'Name of the subject.')

/** A version of a subject, as the registry's REST API returns it. */
interface Version {
  readonly version: number
  readonly id: number
  readonly schemaType?: string
  readonly schema: string
  readonly references?: readonly unknown[]
}

const get = <T>(registry: Registry, path: string) => registry.request('GET', path) as Promise<T | undefined>

const namesOf = async (call: Call) =>
  (await readableSubjects(call.client, (await get<string[]>(registryOf(call), '/subjects')) ?? [])).toSorted(byName)

const latestOf = (registry: Registry, name: string) => get<Version>(registry, `${subjectPath(name)}/versions/latest`)

async function ofSubject<T>(call: Call, name: string, path: string): Promise<T> {
  await checkReadable(call, name)
  const found = await get<T>(registryOf(call), subjectPath(name) + path)
  if (found === undefined) throw new HttpError(404, `Subject ${name} does not exist, or not with this version.`)
  return found
}

async function compatibilityOf(registry: Registry, name: string): Promise<string | null> {
  const path = `/config/${encodeURIComponent(name)}?defaultToGlobal=true`
  return (await get<{ compatibilityLevel?: string }>(registry, path))?.compatibilityLevel ?? null
}

async function summaries(registry: Registry, names: readonly string[]): Promise<Subjects['subjects']> {
  const summaryOf = async (name: string) => {
    const latest = await latestOf(registry, name)
    if (latest === undefined) return []
    const { version, id, schemaType: type = 'AVRO' } = latest
    return [{ name, type, version, id, compatibility: await compatibilityOf(registry, name) }]
  }
  const all: Subjects['subjects'][number][] = []
  for (let at = 0; at < names.length; at += SUBJECTS_AT_ONCE)
    all.push(...(await Promise.all(names.slice(at, at + SUBJECTS_AT_ONCE).map(summaryOf))).flat())
  return all
}

/**
 * Returns the schema registry if the user may change schemas, and otherwise throws an HttpError. The registry has no
 * ACLs of its own, so the console requires ALTER on the cluster.
 */
async function registryToChange(call: Call): Promise<Registry> {
  const registry = registryOf(call)
  if (await mayChangeSchemas(call.client)) return registry
  throw new HttpError(403, 'Changing schemas needs ALTER on the cluster.')
}

export const SCHEMAS = [
  endpoint({
    method: 'GET',
    path: '/api/subjects',
    doc: 'Lists the subjects of the schema registry.',
    returns: list(text),
    run: namesOf,
  }),
  endpoint({
    method: 'GET',
    path: '/api/subjects/latest',
    doc: 'Lists the first subjects by name, each with its latest version and its compatibility level.',
    fields: {
      contains: optional('string', 'A part of the name, in any case.'),
      limit: optional('integer', `At most so many subjects, up to ${MAX_SUBJECTS}; default ${DEFAULT_SUBJECTS}.`),
    },
    returns: Subjects,
    run: async (call, { contains = '', limit = DEFAULT_SUBJECTS }) => {
      if (limit > MAX_SUBJECTS) throw new HttpError(400, `limit must be at most ${MAX_SUBJECTS}.`)
      const registry = registryOf(call)
      const names = (await namesOf(call)).filter((name) => name.toLowerCase().includes(contains.toLowerCase()))
      return { subjects: await summaries(registry, names.slice(0, limit)), total: names.length }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/subject',
    doc: 'Returns the versions and the compatibility level of a subject.',
    fields: { name: NAME },
    returns: Subject,
    run: async (call, { name }) => {
      const versions = await ofSubject<number[]>(call, name, '/versions')
      return { name, versions, compatibility: await compatibilityOf(registryOf(call), name) }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/subject/version',
    doc: 'Returns one version of a subject.',
    fields: { name: NAME, version: required('integer', 'Number of the version.') },
    returns: SchemaVersion,
    run: async (call, { name, version }) => {
      const { id, schemaType = 'AVRO', schema } = await ofSubject<Version>(call, name, `/versions/${version}`)
      return { version, id, type: schemaType, schema }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/subject/sample',
    doc: 'Returns an example value for the latest version of a subject, as JSON text.',
    readsAll: true,
    fields: { name: NAME },
    returns: Sample,
    run: async (call, { name }) => {
      await checkReadable(call, name)
      return { json: await call.serdes.sample({ subject: name }) }
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/subject',
    doc: 'Registers a schema, with the references of the latest version. A schema that the subject has is no new version.',
    fields: {
      name: NAME,
      schema: required('string', 'The text of the schema.'),
      type: optional('string', 'AVRO, JSON or PROTOBUF. Default: the type that the text looks like.'),
      latest: shownField('integer', 'The latest version of the subject.'),
    },
    maxBodyBytes: MAX_SCHEMA_BODY_BYTES,
    returns: Registered,
    run: async (call, { name, schema: given, type, latest: shown }) => {
      if (name === '') throw new HttpError(400, 'name must not be empty.')
      const registry = await registryToChange(call)
      const latest = await latestOf(registry, name)
      const change = latest ? `has version ${latest.version} as its latest by now` : 'has been deleted'
      checkShown(shown, latest?.version, `Subject ${name} ${change}.`)
      if (latest === undefined) checkName('subject', name)
      const schema = given.replace(/^\ufeff/, '')
      const schemaType = oneOfTexts('type', type ?? apparentType(schema) ?? latest?.schemaType ?? 'AVRO', SCHEMA_TYPES)
      const body = { schema, schemaType, references: latest?.references ?? [] }
      await registry.request('POST', `${subjectPath(name)}/versions`, body)
      // Some schema registries return only the id when a schema is registered, so the version is looked up in a second
      // request.
      const { version, id } = (await registry.request('POST', subjectPath(name), body)) as Version
      return { version, id, isNew: version > (latest?.version ?? 0) }
    },
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/subject',
    doc: 'Deletes a subject or one version softly: records that were written with its schemas can still be decoded.',
    fields: {
      name: NAME,
      version: optional('integer', 'Default: all versions.'),
      versions: shownField('string', 'All versions of the subject, such as 1,2,4.'),
      schemaId: shownField('integer', 'The id of the schema of `version`, or of the last of `versions`.'),
    },
    returns: Done,
    run: async (call, { name, version, versions, schemaId }) => {
      if (schemaId !== undefined && (version ?? versions) === undefined)
        throw new HttpError(400, 'schemaId needs version or versions.')
      const registry = await registryToChange(call)
      const path = version === undefined ? '' : `/versions/${version}`
      if (versions !== undefined) {
        const now = await get<number[]>(registry, `${subjectPath(name)}/versions`)
        checkShown(
          versions,
          now?.join(),
          `Subject ${name} ${now ? `has the versions ${now.join(', ')} by now` : 'is already deleted'}.`,
        )
      }
      if (schemaId !== undefined) {
        const now = await get<Version>(registry, subjectPath(name) + (path || '/versions/latest'))
        checkShown(schemaId, now?.id, `That version ${now ? 'has another schema by now' : 'is already deleted'}.`)
      }
      await ofSubject(call, name, path || '/versions')
      await registry.request('DELETE', subjectPath(name) + path)
      return {}
    },
  }),
]
