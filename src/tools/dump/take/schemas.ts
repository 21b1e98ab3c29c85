// This file copies schemas from any schema registry that has Confluent's REST API.

import { ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { ValueError } from '../../../registry/formats/schema.ts'
import type { ImportedVersion } from '../../../registry/import.ts'
import { type SchemaName, unframe } from '../../../registry/records/framing.ts'
import { type RegistryClient, RegistryClientError, subjectPath } from '../../../registry/records/registry-client.ts'
import { contextOf } from '../../../registry/state.ts'
import { someOf } from './omissions.ts'

/**
 * The maximum number of schema ids that `odradek dump` looks up one by one. If the records contain more ids, the
 * command copies the whole registry, which is cheaper. There can be millions of apparent ids, because any binary key
 * that begins with a zero byte looks as if it held a schema id.
 */
const MAX_NAMED = 1000
const REQUESTS_AT_ONCE = 8

/**
 * Collects the schema ids found in records. A record carries a schema id in the first bytes of its key or value, or in
 * a header.
 */
export class NamedSchemas {
  /**
   * The ids and GUIDs of the schemas that the scanned records refer to. The field becomes undefined if a batch cannot
   * be decoded, or if the set grows beyond MAX_NAMED entries. `odradek dump` then copies all schemas.
   */
  names: Set<number | string> | undefined = new Set()

  scan(batch: BatchView): void {
    if (this.names === undefined || batch.isControl) return
    try {
      for (const record of readRecords(batch)) {
        if (record.key !== null) this.#add(() => unframe(record.key!, record.headers, 'key')?.name)
        if (record.value !== null) this.#add(() => unframe(record.value!, record.headers, 'value')?.name)
      }
    } catch (error) {
      // A batch that cannot be decoded does not stop the dump, because the user may be taking the dump to investigate
      // that batch. There is no way to tell which schemas the batch uses, so all schemas are copied.
      if (!(error instanceof ProtocolError)) throw error
      this.names = undefined
    }
    if (this.names !== undefined && this.names.size > MAX_NAMED) this.names = undefined
  }

  #add(read: () => SchemaName | undefined): void {
    try {
      const name = read()
      if (name !== undefined && ('guid' in name || name.id > 0)) this.names!.add('id' in name ? name.id : name.guid)
    } catch (error) {
      // A ValueError is ignored. It means that the data is too short to contain a schema id, or that the header with
      // the schema id is malformed.
      if (!(error instanceof ValueError)) throw error
    }
  }
}

interface VersionName {
  readonly subject: string
  readonly version: number
}

/**
 * Fetches the schemas in `names` and every schema that they reference. The result has one item for each subject and
 * version under which a schema is registered. If `names` is undefined, all schemas are fetched.
 */
export async function readSchemas(
  registry: RegistryClient,
  names: NamedSchemas['names'],
  warn: (text: string) => void,
): Promise<ImportedVersion[]> {
  const versions = new Map<string, ImportedVersion>()
  const asked = new Set<string>()
  const keyOf = ({ subject, version }: VersionName) => `${subject} version ${version}`
  const listed = names === undefined ? await allVersions(registry) : await versionsNamed(registry, names, warn)
  for (let wanted = listed; wanted.length > 0;) {
    const distinct = wanted.filter((name) => !asked.has(keyOf(name)) && asked.add(keyOf(name)))
    const found = await fewAtOnce(distinct, (name) => readVersion(registry, name))
    for (const version of found) versions.set(keyOf(version), version)
    wanted = found.flatMap(referencedBy)
  }
  const missing = new Set(listed.filter((name) => !versions.has(keyOf(name))).map(({ subject }) => subject))
  if (missing.size > 0)
    warn(`versions that were deleted meanwhile, or that an alias hides, are left out of: ${someOf([...missing])}`)
  return [...versions.values()].sort((one, other) => one.id - other.id || one.version - other.version)
}

/** A reference without a context means the referrer's context in Confluent's registry, and the default one in ours. */
export function referencedBy({ subject: referrer, references }: ImportedVersion): VersionName[] {
  const context = contextOf(referrer)
  const relative = references.filter(({ subject }) => context !== '.' && !subject.startsWith(':.'))
  return [...references, ...relative.map(({ subject, version }) => ({ subject: `:${context}:${subject}`, version }))]
}

/** Returns whether the registry has denied a request, or does not implement it. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof RegistryClientError && /^(?:403|405|422|501)/.test(String(error.errorCode))

/** Returns whether the registry is unreachable, busy or without a leader. */
export const isOutage = (error: Error): boolean =>
  error instanceof RegistryClientError && (error.errorCode === undefined || /^(?:429|5)/.test(String(error.errorCode)))

const allSubjects = (registry: RegistryClient) => registry.request<string[]>('GET', '/subjects?deleted=true')

async function allVersions(registry: RegistryClient): Promise<VersionName[]> {
  return fewAtOnce(await allSubjects(registry), async (subject) => {
    const versions = await registry.get<number[]>(`${subjectPath(subject)}/versions?deleted=true`)
    // The first version stands for a subject that cannot be listed, so that it is reported as missing.
    return (versions ?? [1]).map((version) => ({ subject, version }))
  })
}

/** Each context has its own ids, and a record does not name its context. So an id is taken from every context. */
async function versionsNamed(
  registry: RegistryClient,
  names: ReadonlySet<number | string>,
  warn: (text: string) => void,
): Promise<VersionName[]> {
  const subjects = await allSubjects(registry).catch((error) => {
    if (!isRefusal(error)) throw error
    warn('schemas outside the default context may be left out: this user may not list the subjects')
    return []
  })
  const contexts = [...new Set(['.', ...subjects.map(contextOf)])]
  const unknown: (number | string)[] = []
  const versions = await fewAtOnce([...names], async (name) => {
    const ids =
      typeof name === 'number'
        ? contexts.map((context) => ({ context, id: name }))
        : await registry.get<{ context?: string; id: number }[]>(`/schemas/guids/${name}/ids`)
    const uses: VersionName[] = []
    for (const { context = '.', id } of ids ?? []) {
      const inContext = context === '.' ? '' : `&subject=${encodeURIComponent(`:${context}:`)}`
      uses.push(...((await registry.get<VersionName[]>(`/schemas/ids/${id}/versions?deleted=true${inContext}`)) ?? []))
    }
    if (uses.length === 0) unknown.push(name)
    return uses
  })
  if (unknown.length > 0) warn(`records seem to name schema ids that the registry does not have: ${someOf(unknown)}`)
  return versions
}

/**
 * Fetches one version of a subject, and returns it as a list of one item. The list is empty if the registry does not
 * have that version.
 */
async function readVersion(registry: RegistryClient, { subject, version }: VersionName): Promise<ImportedVersion[]> {
  const path = `${subjectPath(subject)}/versions/${version}`
  const found = await registry.get<Partial<ImportedVersion>>(`${path}?deleted=true`)
  if (found === undefined) return []
  // Older registries omit the `deleted` field. In that case, request the version again without `?deleted=true`. If that
  // request finds nothing, the version is soft-deleted.
  const deleted = found.deleted ?? (await registry.get(path)) === undefined
  const { id, guid, schemaType, schema, references, metadata, ruleSet, messageIndexes } = found
  const optional = {
    ...(guid && { guid }),
    ...(metadata && { metadata }),
    ...(ruleSet && { ruleSet }),
    ...(messageIndexes && { messageIndexes }),
  }
  const content = { schemaType: schemaType ?? 'AVRO', schema: schema!, references: references ?? [] }
  // If `subject` is an alias, the version belongs to the subject that the registry names.
  return [{ subject: found.subject ?? subject, version, id: id!, deleted, ...content, ...optional }]
}

/** Calls `ask` for each item, running a few calls at a time, and returns all results in one list. */
export async function fewAtOnce<Item, Result>(items: readonly Item[], ask: (item: Item) => Promise<Result[]>) {
  const results: Result[][] = []
  for (let from = 0; from < items.length; from += REQUESTS_AT_ONCE)
    results.push(...(await Promise.all(items.slice(from, from + REQUESTS_AT_ONCE).map(ask))))
  return results.flat()
}
