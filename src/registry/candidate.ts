import { isDeepStrictEqual } from 'node:util'
import { type Content, type Contract, fingerprintOf, merged, propertyOf, sortedJson } from './content.ts'
import { invalidSchema, RegistryError } from './errors.ts'
import type { SchemaTexts } from './formats/parse.ts'
import type { SchemaReference, SchemaSource } from './formats/schema.ts'
import { type ClientCounting, countingOf } from './index-counting.ts'
import type { Printed } from './jobs/jobs.ts'
import { type JobRunner, textsIn } from './jobs/runner.ts'
import type { RegistryState, Version } from './state.ts'

/** A schema as a client sends it to the REST API, together with the options for processing it. */
export interface SchemaRequest extends Contract, Omit<SchemaSource, 'schema'> {
  /** The schema text. It is undefined if the request only changes the metadata or rules of the latest version. */
  readonly schema: string | undefined
  readonly id?: number | undefined
  readonly version?: number | undefined
  /** Whether to normalize the schema. If undefined, the subject's config decides. */
  readonly normalize?: boolean | undefined
  /** The name and version of the client software, taken from the request's HTTP headers. */
  readonly client?: string | undefined
}

/**
 * Caches the results of parsing and comparing schemas during one request, so that a retried registration need not
 * repeat that work.
 */
export class JobResults {
  /** The keys of the compatibility checks that have already passed for this request. A retry skips these checks. */
  readonly passed = new Set<string>()
  lastPrint: { readonly input: object; readonly result: Printed } | undefined
}

/**
 * The text forms into which a stored schema is converted before it is compared with a request's schema. Several forms
 * are needed, because one schema can be stored as different texts: it may have been registered with `normalize`, or by
 * another registry implementation.
 */
type Form = 'asGiven' | 'normalized' | 'loose'

/**
 * Caches the fingerprints (content hashes) of stored schema versions. There is one cache for each way of formatting the
 * schema text before it is hashed. The fingerprint is empty if this registry cannot parse the schema.
 */
const fingerprints: Record<Form, WeakMap<Version, string>> = {
  asGiven: new WeakMap(),
  normalized: new WeakMap(),
  loose: new WeakMap(),
}

interface CandidateOptions {
  readonly state: RegistryState
  readonly jobs: JobRunner
  readonly results: JobResults
  readonly subject: string
  readonly request: SchemaRequest
  readonly schema: SchemaTexts
  readonly normalize: boolean
  readonly printed: Printed
}

/** A request's validated schema, with methods that compare it with the existing versions of one subject. */
export class Candidate {
  /**
   * What is stored if the schema is registered as a new version of the subject. The schema text is in the registry's
   * own formatting. The metadata and rules include the defaults and overrides from the subject's config.
   */
  readonly content: Content
  readonly #options: CandidateOptions

  /** Parses a request's schema. @throws RegistryError if the schema or a reference is invalid */
  static async of(
    state: RegistryState,
    jobs: JobRunner,
    subject: string,
    request: SchemaRequest,
    results = new JobResults(),
  ): Promise<Candidate> {
    const settings = state.settingsOf(subject)
    const latest = state.find(subject, 'latest')
    const source = request.schema === undefined ? latest : { ...request, schema: request.schema }
    if (source === undefined) throw invalidSchema('the request has no schema')
    const references = (source.references ?? []).map((reference) => resolved(state, reference))
    const schema = textsIn(state, { ...source, references })
    const normalize = request.normalize || settings.normalize === true
    const input = { schema, normalize }
    if (!isDeepStrictEqual(results.lastPrint?.input, input))
      results.lastPrint = { input, result: await jobs.run('print', input) }
    const printed = results.lastPrint!.result
    return new Candidate(
      { state, jobs, results, subject, request, schema, normalize, printed },
      {
        schemaType: schema.type,
        schema: printed.text,
        references: normalize ? sorted(references) : references,
        metadata: merged(settings.defaultMetadata, request.metadata ?? latest?.metadata, settings.overrideMetadata),
        ruleSet: merged(settings.defaultRuleSet, request.ruleSet ?? latest?.ruleSet, settings.overrideRuleSet),
      },
    )
  }

  private constructor(options: CandidateOptions, content: Content) {
    this.#options = options
    this.content = content
  }

  /**
   * Protobuf serializers differ in how they assign indexes to nested message types. Returns the convention that the
   * requesting client follows, or undefined if all conventions give the same indexes for this schema.
   */
  get counting(): ClientCounting | undefined {
    const { printed, request } = this.#options
    return printed.hasShiftedIndexes && request.schema ? countingOf(request.schema, request.client) : undefined
  }

  /**
   * Searches all subjects in the schema context for a version with the same content as this schema. A registration
   * reuses the schema id of such a version.
   */
  sameContent(): Version | undefined {
    const { state, subject, printed } = this.#options
    const find = (schema: string) => state.byFingerprint(fingerprintOf({ ...this.content, schema }), subject)
    const exact = find(printed.text)
    if (exact !== undefined || printed.roundedText === printed.text) return exact
    const rounded = find(printed.roundedText)
    return rounded?.keepsSpelling ? undefined : rounded
  }

  /**
   * Throws a RegistryError if the format's own compiler, such as protoc, would refuse the schema. The check is skipped
   * if the same content is already registered under a schema id.
   */
  checkCompiles(): void {
    const { objection } = this.#options.printed
    if (objection !== undefined && this.sameContent() === undefined) throw invalidSchema(objection)
  }

  /**
   * Finds the newest version of the subject that has this schema, even if the version's text is formatted differently.
   * A version with identical text is preferred, unless the `normalize` option is set. Metadata and rules are compared
   * only if the request has them.
   */
  async findVersion(withDeleted = false): Promise<Version | undefined> {
    const { state, subject, normalize, printed, jobs, schema } = this.#options
    const { schemaType, references } = this.content
    const [exact, rounded] = [printed.text, printed.roundedText].map((text) =>
      fingerprintOf({ schemaType, schema: text, references }),
    )
    const versions = state
      .versionsOf(subject, withDeleted)
      .filter((version) => version.schemaType === schemaType && this.#hasContractOf(version))
      .reverse()
    // Every producer looks its schema up when it starts. The stored text usually matches exactly, so try that cheap
    // comparison first.
    const stored = normalize ? undefined : versions.find(({ fingerprint }) => fingerprint === exact)
    if (stored !== undefined) return stored
    for (const version of versions) {
      // If `keepsSpelling` is false, the numbers in this version's schema may have been rounded to doubles. So also try
      // the client's schema with its numbers rounded.
      if (version.fingerprint === rounded && !version.keepsSpelling) return version
      // If this version already matches exactly, do not reformat its schema. Reformatting can reorder the JSON keys of
      // an Avro schema, which would break the match.
      const found =
        version.fingerprint === exact ? exact : await this.#fingerprint(version, normalize ? 'normalized' : 'asGiven')
      if (found === exact || (found === rounded && !version.keepsSpelling)) return version
    }
    const foreign = versions.filter(({ isForeign }) => isForeign)
    if (foreign.length === 0) return undefined
    const loose = fingerprintOf({
      schemaType,
      schema: await jobs.run('printLoosely', { schema }),
      references: sorted(references),
    })
    for (const version of foreign) if ((await this.#fingerprint(version, 'loose')) === loose) return version
    return undefined
  }

  async #fingerprint(version: Version, form: Form): Promise<string> {
    if (fingerprints[form].has(version)) return fingerprints[form].get(version)!
    const { jobs } = this.#options
    const text = await this.#withStored(version, async (schema) =>
      form === 'loose'
        ? jobs.run('printLoosely', { schema })
        : (await jobs.run('print', { schema, normalize: form === 'normalized' })).text,
    )
    const references = form === 'asGiven' ? version.references : sorted(version.references)
    const fingerprint =
      text instanceof RegistryError ? '' : fingerprintOf({ schemaType: version.schemaType, schema: text, references })
    fingerprints[form].set(version, fingerprint)
    return fingerprint
  }

  #hasContractOf(version: Version): boolean {
    return (['metadata', 'ruleSet'] as const).every((part) => {
      const given = this.#options.request[part]
      return given === undefined || [given, this.content[part]].map(sortedJson).includes(sortedJson(version[part]))
    })
  }

  /**
   * Returns the existing versions that a new version must be compatible with, newest first. The subject's compatibility
   * level determines which they are.
   */
  predecessors(): Version[] {
    const { compatibilityLevel: level, compatibilityGroup: group } = this.#options.state.settingsOf(
      this.#options.subject,
    )
    const inGroup = (version: Version) => !group || propertyOf(version, group) === propertyOf(this.content, group)
    const versions = this.#options.state.versionsOf(this.#options.subject).filter(inGroup).reverse()
    return level.endsWith('_TRANSITIVE') ? versions : versions.slice(0, 1)
  }

  /**
   * Finds the first of `versions` with which the schema is incompatible, and returns the reasons for that
   * incompatibility. Returns an empty list if there is no such version.
   */
  async incompatibilities(versions: readonly Version[]): Promise<string[]> {
    const { passed } = this.#options.results
    const level = this.#options.state.settingsOf(this.#options.subject).compatibilityLevel
    if (level === 'NONE') return []
    const own = `${level} ${fingerprintOf(this.content)}`
    for (const version of versions) {
      const comparison = `${own} ${version.fingerprint}`
      if (passed.has(comparison)) continue
      const reasons = await this.#compare(version, level)
      if (reasons.length > 0) return reasons
      passed.add(comparison)
    }
    return []
  }

  async #compare(version: Version, level: string): Promise<string[]> {
    const { jobs, schema } = this.#options
    const name = `version ${version.version}`
    const directions = { backward: !level.startsWith('FORWARD'), forward: !level.startsWith('BACKWARD') }
    const reasons = await this.#withStored(version, (old) => jobs.run('compare', { schema, old, ...directions }))
    if (reasons instanceof RegistryError) return [`${name} cannot be compared. ${reasons.message}`]
    return [
      ...reasons.backward.map((reason) => `the new schema cannot read data of ${name}: ${reason}`),
      ...reasons.forward.map((reason) => `${name} cannot read data of the new schema: ${reason}`),
    ]
  }

  /**
   * Calls `use` with the text of a stored schema and its references. If this registry finds the schema invalid, the
   * error is returned instead of thrown. That can happen with a schema that another registry implementation has stored.
   */
  async #withStored<T>(version: Version, use: (schema: SchemaTexts) => Promise<T>): Promise<T | RegistryError> {
    try {
      return await use(textsIn(this.#options.state, version))
    } catch (error) {
      if (error instanceof RegistryError) return error
      throw error
    }
  }
}

const sorted = (references: readonly SchemaReference[]): SchemaReference[] =>
  references.toSorted((one, other) => (one.name < other.name ? -1 : 1))

/**
 * Resolves a schema reference. The version -1 means "latest", and is replaced by the number of the subject's latest
 * version. Throws a RegistryError if the reference is invalid.
 */
function resolved(state: RegistryState, { name, subject: given, version }: SchemaReference): SchemaReference {
  const subject = state.unqualified(given)
  const found = state.find(subject, version === -1 ? 'latest' : version, version !== -1)
  if (found === undefined)
    throw invalidSchema(`the reference ${name} names version ${version} of subject ${subject}, which does not exist`)
  return { name, subject, version: found.version }
}
