// This file copies schemas from any schema registry that has Confluent's REST API.
import { ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { COMPATIBILITY_LEVELS } from '../../../registry/config.ts'
import { ValueError } from '../../../registry/formats/schema.ts'
import type { ImportedLevel, ImportedVersion } from '../../../registry/import.ts'
import { type SchemaName, unframe } from '../../../registry/records/framing.ts'
import { type RegistryClient, subjectPath } from '../../../registry/records/registry-client.ts'
import { warn } from '../common/progress.ts'

/**
 * The maximum number of schema ids that `odradek dump` looks up one by one. If the records contain more ids, the
 * command copies the whole registry, which is cheaper. There can be millions of apparent ids, because any binary key
 * that begins with a zero byte looks as if it held a schema id.
 */
const MAX_NAMED = 1000
const REQUESTS_AT_ONCE = 8
const MAX_SHOWN = 5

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
export async function readSchemas(registry: RegistryClient, names: NamedSchemas['names']): Promise<ImportedVersion[]> {
  const versions = new Map<string, ImportedVersion>()
  const keyOf = ({ subject, version }: VersionName) => `${version} ${subject}`
  let wanted = names === undefined ? await allVersions(registry) : await versionsNamed(registry, names)
  while (wanted.length > 0) {
    const distinct = [...new Map(wanted.map((name) => [keyOf(name), name])).values()]
    const found = await fewAtOnce(distinct, (name) => readVersion(registry, name))
    for (const version of found) versions.set(keyOf(version), version)
    wanted = found.flatMap(({ references }) => references).filter((reference) => !versions.has(keyOf(reference)))
  }
  return [...versions.values()].sort((one, other) => one.id - other.id || one.version - other.version)
}

/**
 * Fetches the compatibility levels that are set on the subjects of the given schemas. With `withGlobal`, it also
 * fetches the registry's global level.
 */
export async function readLevels(
  registry: RegistryClient,
  schemas: readonly ImportedVersion[],
  withGlobal: boolean,
): Promise<ImportedLevel[]> {
  const subjects = [...(withGlobal ? [null] : []), ...new Set(schemas.map(({ subject }) => subject))]
  let isDenied = false
  const levels = await fewAtOnce(subjects, async (subject) => {
    const path = subject === null ? '/config' : `/config/${encodeURIComponent(subject)}`
    const config = await registry.get<{ compatibilityLevel?: string }>(path).catch((error) => {
      if (!String(error.errorCode).startsWith('403')) throw error
      isDenied = true
    })
    const level = COMPATIBILITY_LEVELS.find((known) => config && known === config.compatibilityLevel)
    return level === undefined ? [] : [{ subject, level }]
  })
  if (isDenied) warn('compatibility levels are left out: this user may not read them from the registry')
  return levels
}

async function allVersions(registry: RegistryClient): Promise<VersionName[]> {
  const subjects = await registry.request<string[]>('GET', '/subjects?deleted=true')
  return fewAtOnce(subjects, async (subject) => {
    const versions = await registry.get<number[]>(`${subjectPath(subject)}/versions?deleted=true`)
    return (versions ?? []).map((version) => ({ subject, version }))
  })
}

async function versionsNamed(registry: RegistryClient, names: ReadonlySet<number | string>): Promise<VersionName[]> {
  const unknown: (number | string)[] = []
  const versions = await fewAtOnce([...names], async (name) => {
    const id =
      typeof name === 'number' ? name : (await registry.get<{ id: number }[]>(`/schemas/guids/${name}/ids`))?.[0]?.id
    const uses =
      id === undefined ? undefined : await registry.get<VersionName[]>(`/schemas/ids/${id}/versions?deleted=true`)
    if (!uses?.length) unknown.push(name)
    return uses ?? []
  })
  const shown = unknown.slice(0, MAX_SHOWN).join(', ') + (unknown.length > MAX_SHOWN ? ' and others' : '')
  if (unknown.length > 0) warn(`records seem to name schema ids that the registry does not have: ${shown}`)
  return versions
}

/**
 * Fetches one version of a subject, and returns it as a list of one item. The list is empty if the registry does not
 * have that version.
 */
async function readVersion(registry: RegistryClient, { subject, version }: VersionName): Promise<ImportedVersion[]> {
  const found = (await registry.byVersion(subject, version)) as Partial<ImportedVersion> | undefined
  if (found === undefined) return []
  // Older registries omit the `deleted` field. In that case, request the version again without `?deleted=true`. If that
  // request finds nothing, the version is soft-deleted.
  const deleted = found.deleted ?? (await registry.get(`${subjectPath(subject)}/versions/${version}`)) === undefined
  const { id, guid, schemaType, schema, references, metadata, ruleSet } = found
  const optional = { ...(guid && { guid }), ...(metadata && { metadata }), ...(ruleSet && { ruleSet }) }
  const content = { schemaType: schemaType ?? 'AVRO', schema: schema!, references: references ?? [] }
  return [{ subject, version, id: id!, deleted, ...content, ...optional }]
}

/** Calls `ask` for each item, running a few calls at a time, and returns all results in one list. */
async function fewAtOnce<Item, Result>(items: readonly Item[], ask: (item: Item) => Promise<Result[]>) {
  const results: Result[][] = []
  for (let from = 0; from < items.length; from += REQUESTS_AT_ONCE)
    results.push(...(await Promise.all(items.slice(from, from + REQUESTS_AT_ONCE).map(ask))))
  return results.flat()
}
