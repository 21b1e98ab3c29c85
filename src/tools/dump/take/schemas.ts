// This file copies schemas from any schema registry that has Confluent's REST API.

import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { ImportedVersion } from '../../../registry/import.ts'
import { scanSchemaNames } from '../../../registry/records/batch-ids.ts'
import { type RegistryClient, RegistryClientError, subjectPath } from '../../../registry/records/registry-client.ts'
import { contextOf } from '../../../registry/state.ts'
import { cannotRead, type Part, someOf } from './omissions.ts'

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
    const { names } = this
    if (names === undefined) return
    // A batch that cannot be decoded does not stop the dump, because the user may be taking the dump to investigate it.
    if (!scanSchemaNames(batch, (name) => names.add(name)) || names.size > MAX_NAMED) this.names = undefined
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
  hasContexts: boolean,
  warn: (text: string) => void,
): Promise<ImportedVersion[]> {
  const versions = new Map<string, ImportedVersion>()
  const asked = new Set<string>()
  const keyOf = ({ subject, version }: VersionName) => `${subject} version ${version}`
  const all =
    names === undefined ? await allVersions(registry) : await versionsNamed(registry, names, hasContexts, warn)
  const listed = all.filter(({ subject }) => hasContexts || contextOf(subject) === '.')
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

/** A registry that lacks a route also lacks the settings that the route would show. */
export const isNotImplemented = (error: unknown): boolean =>
  error instanceof RegistryClientError && /^(?:405|501)/.test(String(error.errorCode))

/** Returns whether the registry is unreachable, busy or without a leader. */
export const isOutage = (error: Error): boolean =>
  error instanceof RegistryClientError && (error.errorCode === undefined || /^(?:429|5)/.test(String(error.errorCode)))

export const allSubjects = (registry: RegistryClient, part: Part): Promise<string[]> =>
  registry.request<string[]>('GET', '/subjects?deleted=true').catch((error) => {
    if (!isRefusal(error)) throw error
    throw cannotRead(part, 'the registry refuses to list its subjects', 'use a login that may list them')
  })

async function allVersions(registry: RegistryClient): Promise<VersionName[]> {
  return fewAtOnce(await allSubjects(registry, 'schemas'), async (subject) => {
    const versions = await registry.get<number[]>(`${subjectPath(subject)}/versions?deleted=true`)
    // The first version stands for a subject that cannot be listed, so that it is reported as missing.
    return (versions ?? [1]).map((version) => ({ subject, version }))
  })
}

/** Each context has its own ids, and a record does not name its context. So an id is taken from every context. */
async function versionsNamed(
  registry: RegistryClient,
  names: ReadonlySet<number | string>,
  hasContexts: boolean,
  warn: (text: string) => void,
): Promise<VersionName[]> {
  const subjects = hasContexts ? await allSubjects(registry, 'schema-contexts') : []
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
