// Takes the schemas of a dump from the state that the topic `_schemas` describes, so that no registry needs to be asked.
import type { ImportedRegistry, ImportedVersion } from '../../../registry/import.ts'
import { contextOf, type RegistryState, type Version } from '../../../registry/state.ts'
import { isSettings } from '../manifest.ts'
import { type NamedSchemas, referencedBy } from './schemas.ts'

function exported(stored: Version): ImportedVersion {
  const { subject, version, id, guid, deleted, schemaType, schema, references, metadata, ruleSet, messageIndexes } =
    stored
  // The state computes a GUID for a version that has none, which the import would take for that of its own registry.
  const optional = { ...(stored.stored.guid === guid && { guid }), metadata, ruleSet, messageIndexes }
  return { subject, version, id, deleted, schemaType, schema, references, ...optional }
}

/** Returns the versions that have one of the ids or GUIDs, with all that they refer to, or all versions without `names`. */
export function storedVersions(
  state: RegistryState,
  names: NamedSchemas['names'],
  hasContexts: boolean,
): ImportedVersion[] {
  const all = state
    .subjects(true)
    .filter((subject) => hasContexts || contextOf(subject) === '.')
    .flatMap((subject) => state.versionsOf(subject, true))
  const wanted = new Set(all.filter(({ id, guid }) => names === undefined || names.has(id) || names.has(guid)))
  for (const referrer of wanted)
    for (const { subject, version } of referencedBy(referrer)) {
      const found = state.find(subject, version, true)
      if (found !== undefined) wanted.add(found)
    }
  return Array.from(wanted, exported).sort((one, other) => one.id - other.id || one.version - other.version)
}

export const storedSettings = (
  state: RegistryState,
  subjects: readonly (string | null)[],
): ImportedRegistry['settings'] =>
  [...new Set(subjects)].flatMap((subject) => {
    const [config, mode] = [state.configs.get(subject), state.modes.get(subject)]
    const settings = { subject, ...(config && { config }), ...(mode && { mode }) }
    return (config || mode) && isSettings(settings) ? settings : []
  })
