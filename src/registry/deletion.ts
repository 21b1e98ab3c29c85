import { CODE, RegistryError, subjectNotFound } from './errors.ts'
import { checkWritable } from './settings.ts'
import type { RegistryState, Version, VersionName } from './state.ts'
import type { Decision } from './store.ts'
import {
  configRecord,
  highestIdRecord,
  modeRecord,
  removalRecord,
  softDeletionRecord,
  subjectDeletionRecord,
  type TopicRecord,
} from './topic-records.ts'

export function deleteSubject(state: RegistryState, subject: string, isPermanent: boolean): Decision<number[]> {
  checkWritable(state, subject)
  const all = state.versionsOf(subject, true)
  if (all.length === 0) throw subjectNotFound(subject)
  const live = state.versionsOf(subject)
  if (isPermanent && live.length > 0)
    throw new RegistryError(CODE.SUBJECT_NOT_SOFT_DELETED, `Subject '${subject}' ${NOT_SOFT_DELETED}`)
  if (!isPermanent && live.length === 0)
    throw new RegistryError(CODE.SUBJECT_SOFT_DELETED, `Subject '${subject}' ${SOFT_DELETED}`)
  const versions = isPermanent ? all : live
  checkUnreferenced(state, versions, isPermanent)
  return {
    records: isPermanent ? removal(state, versions, true) : [subjectDeletionRecord(subject, all.at(-1)!.version)],
    result: versions.map(({ version }) => version),
  }
}

export function deleteVersion(
  state: RegistryState,
  subject: string,
  name: VersionName,
  isPermanent: boolean,
): Decision<number> {
  checkWritable(state, subject)
  const version = state.get(subject, name, isPermanent || name !== 'latest')
  const what = `Subject '${subject}' Version ${version.version}`
  if (isPermanent && !version.deleted)
    throw new RegistryError(CODE.VERSION_NOT_SOFT_DELETED, `${what} ${NOT_SOFT_DELETED}`)
  if (!isPermanent && version.deleted) throw new RegistryError(CODE.VERSION_SOFT_DELETED, `${what} ${SOFT_DELETED}`)
  checkUnreferenced(state, [version], isPermanent)
  const isLast = state.versionsOf(subject, true).length === 1
  return {
    records: isPermanent ? removal(state, [version], isLast) : [softDeletionRecord(version)],
    result: version.version,
  }
}

const SOFT_DELETED = 'was soft deleted. Set permanent=true to delete it permanently.'
const NOT_SOFT_DELETED = 'was not deleted first before being permanently deleted.'

/**
 * Throws if another schema references one of the versions to be deleted. A permanent deletion is refused even if the
 * referring schema is soft-deleted. Clients can still fetch that schema by id, and would then need the versions that it
 * references.
 */
function checkUnreferenced(state: RegistryState, versions: readonly Version[], isPermanent: boolean): void {
  const deleted = new Set(versions)
  for (const version of versions) {
    const referrer = state.referrersOf(version, isPermanent).find((other) => !deleted.has(other))
    if (referrer === undefined) continue
    throw new RegistryError(
      CODE.REFERENCED,
      `One or more references exist to version ${version.version} of subject ${version.subject}: ` +
        `first delete version ${referrer.version} of subject ${referrer.subject}${isPermanent ? ' permanently' : ''}.`,
    )
  }
}

function removal(state: RegistryState, versions: readonly Version[], endsSubject: boolean): TopicRecord[] {
  const { subject } = versions[0]!
  return [
    highestIdRecord(state.highestId),
    ...versions.map(removalRecord).reverse(),
    ...(endsSubject && state.configs.has(subject) ? [configRecord(subject, null)] : []),
    ...(endsSubject && state.modes.has(subject) ? [modeRecord(subject, null)] : []),
  ]
}
