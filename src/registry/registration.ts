import { Candidate, JobResults, type SchemaRequest } from './candidate.ts'
import { type Content, fingerprintOf } from './content.ts'
import { CODE, invalidSchema, notPermitted, RegistryError } from './errors.ts'
import { type GivenIds, meaningOf } from './given-ids.ts'
import { countingRecords } from './index-counting.ts'
import type { JobRunner } from './jobs/runner.ts'
import { checkWritable } from './settings.ts'
import { contextOf, memoryOfVersion, type RegistryState, type Version } from './state.ts'
import type { Decide, Decision } from './store.ts'
import { newVersionRecord } from './topic-records.ts'

/** The largest schema id or version number. Both are stored as 32-bit integers in records and in clients. */
export const MAX_NUMBER = 2 ** 31 - 1

export type Registered = Content & Pick<Version, 'subject' | 'version' | 'id' | 'guid'>

/** Adds a version to a subject, unless the subject has the schema already. */
export function register(jobs: JobRunner, name: string, request: SchemaRequest): Decide<Registered> {
  const results = new JobResults()
  return async (state, ids) => {
    const decision = await decide(state, ids)
    const { result } = decision
    return { ...decision, given: { id: result.id, ...meaningOf(state, result.subject, result) } }
  }

  async function decide(state: RegistryState, ids: GivenIds): Promise<Decision<Registered>> {
    const subject = state.resolve(name)
    const candidate = await Candidate.of(state, jobs, subject, request, results)
    const { id, version } = request
    const known = await candidate.findVersion()
    if (known && (id ?? known.id) === known.id && (version ?? known.version) === known.version)
      return { records: countingRecords(state, known, candidate.counting), result: known }
    checkWritable(state, subject)
    state.checkRoom(memoryOfVersion({ subject, ...candidate.content }))
    if (state.modeOf(subject) === 'IMPORT') return imported(state, ids, subject, candidate, request)
    if (id !== undefined)
      throw notPermitted(`Subject ${subject} is not in import mode, so the registry chooses the id.`)
    candidate.checkCompiles()
    checkReferences(state, candidate.content)
    const reasons = await candidate.incompatibilities(candidate.predecessors())
    if (reasons.length > 0) throw incompatible(state, subject, reasons)
    const next = nextVersion(state, subject)
    if (version !== undefined && version !== next)
      throw invalidSchema(`the next version of subject ${subject} is ${next}, not ${version}`)
    const same = candidate.sameContent()
    return added(
      subject,
      next,
      same?.id ?? ids.idFor(state, meaningOf(state, subject, candidate.content)),
      candidate,
      same,
    )
  }
}

const nextVersion = (state: RegistryState, subject: string): number =>
  (state.find(subject, 'latest', true)?.version ?? 0) + 1

function imported(
  state: RegistryState,
  ids: GivenIds,
  subject: string,
  candidate: Candidate,
  { id, version = nextVersion(state, subject) }: SchemaRequest,
): Decision<Registered> {
  if (id === undefined) throw notPermitted(`Subject ${subject} is in import mode, so the request needs an id.`)
  const fingerprint = candidate.sameContent()?.fingerprint ?? fingerprintOf(candidate.content)
  const owner = state.byId(id, subject)
  const same = owner && contextOf(owner.subject) === contextOf(subject) ? owner : undefined
  if (same && same.fingerprint !== fingerprint)
    throw notPermitted(`The id ${id} belongs to another schema: version ${same.version} of subject ${same.subject}.`)
  if (!same) ids.checkImport(id, subject, fingerprint)
  const taken = state.find(subject, version, true)
  if (taken && taken.id !== id) {
    const code = taken.fingerprint === fingerprint ? CODE.ID_MISMATCH : CODE.NOT_PERMITTED
    throw new RegistryError(code, `Version ${version} of subject ${subject} exists with the id ${taken.id}.`)
  }
  return added(subject, version, id, candidate, same)
}

/**
 * Builds the `_schemas` record and the client response for a subject's new version.
 * @param same an existing version with the same schema, whose GUID and text are reused
 */
function added(
  subject: string,
  version: number,
  id: number,
  candidate: Candidate,
  same?: Version,
): Decision<Registered> {
  if (Math.max(id, version) > MAX_NUMBER) throw notPermitted(`No id or version is left: they end at ${MAX_NUMBER}.`)
  const content = { ...candidate.content, schema: same?.schema ?? candidate.content.schema }
  const result = { subject, version, id, guid: same?.guid ?? fingerprintOf(content), ...content }
  return { records: [newVersionRecord(result, same?.keepsSpelling ?? true, candidate.counting)], result }
}

function checkReferences(state: RegistryState, { references }: Content): void {
  for (const { name, subject, version } of references) {
    if (state.find(subject, version) === undefined)
      throw invalidSchema(`the reference ${name} names version ${version} of subject ${subject}, which is deleted`)
  }
}

function incompatible(state: RegistryState, subject: string, reasons: readonly string[]): RegistryError {
  const level = state.settingsOf(subject).compatibilityLevel
  return new RegistryError(
    CODE.INCOMPATIBLE,
    `Schema being registered is incompatible with an earlier schema for subject "${subject}" (${level}): ${reasons.join('; ')}`,
  )
}
