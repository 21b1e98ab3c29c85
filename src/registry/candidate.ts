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
 * How much to normalize schema texts before comparing them. The same schema can be stored as different texts, for
 * example if it was registered with `normalize`. 'loose' normalizes the most, so that a schema still matches after
 * another registry has rewritten its text.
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

/**
 * A schema that a client has submitted and that has passed validation. The methods of this class compare the schema
 * with a subject's existing versions.
 */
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
   * Finds a registered schema with the same content, so that its id can be reused. The search covers all subjects in
   * this schema's context (its namespace in the registry).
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
   * Throws a RegistryError for a schema that the official compiler, such as protoc, would reject. Schemas that are
   * already registered are exempt.
   */
  checkCompiles(): void {
    const { objection } = this.#options.printed
    if (objection !== undefined && this.sameContent() === undefined) throw invalidSchema(objection)
  }

  /**
   * Finds the newest version of the subject that already has this schema, even if it is formatted differently. A
   * version with identical text is preferred, unless `normalize` is set. Any metadata or rules in the request must
   * match too.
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
      // Some registries round the numbers in a schema to doubles before storing the schema. If this version may have
      // been stored that way, compare it with a rounded copy of the client's schema.
      if (version.fingerprint === rounded && !version.keepsSpelling) return version
      // Try an exact match before reformatting the stored schema. Reformatting can reorder the JSON keys of an Avro
      // schema, which would spoil the match.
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
   * Checks the schema against each of `versions`, and stops at the first that is incompatible. Returns the reasons, or
   * an empty list if all are compatible.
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
   * Calls `use` with the texts of a stored schema and of its references. If a RegistryError is thrown, this method
   * catches and returns it. Such errors are to be expected, since another registry may have stored a schema that this
   * registry considers invalid.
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
