import { type Content, type Contract, fingerprintOf, merged, propertyOf, sortedJson } from './content.ts'
import { invalidSchema, RegistryError } from './errors.ts'
import type { SchemaTexts } from './formats/parse.ts'
import type { SchemaReference, SchemaSource } from './formats/schema.ts'
import { type JobRunner, textsIn } from './jobs/runner.ts'
import type { RegistryState, Version } from './state.ts'

/** A schema in a request. */
export interface SchemaRequest extends Contract, Omit<SchemaSource, 'schema'> {
  /** Undefined: the schema of the latest version, with another contract. */
  readonly schema: string | undefined
  readonly id?: number | undefined
  readonly version?: number | undefined
  /** Undefined: as the config says. */
  readonly normalize?: boolean | undefined
}

/** Fingerprints of the versions' schemas as they are printed here. Other registries and releases print them otherwise. */
const printed = { asGiven: new WeakMap<Version, string>(), normalized: new WeakMap<Version, string>() }

/** What a candidate is made of. */
interface Parts {
  readonly state: RegistryState
  readonly jobs: JobRunner
  readonly subject: string
  readonly request: SchemaRequest
  readonly schema: SchemaTexts
  readonly normalize: boolean
}

/** The valid schema of a request, in comparison with the versions of one subject. */
export class Candidate {
  /** What a new version would have. */
  readonly content: Content
  readonly #parts: Parts

  /** @throws RegistryError if the schema or a reference is invalid */
  static async of(state: RegistryState, jobs: JobRunner, subject: string, request: SchemaRequest): Promise<Candidate> {
    const settings = state.settingsOf(subject)
    const latest = state.find(subject, 'latest')
    const source = request.schema === undefined ? latest : { ...request, schema: request.schema }
    if (source === undefined) throw invalidSchema('the request has no schema')
    const references = (source.references ?? []).map((reference) => resolved(state, reference))
    const schema = textsIn(state, { ...source, references })
    const normalize = request.normalize || settings.normalize === true
    const parts = { state, jobs, subject, request, schema, normalize }
    return new Candidate(parts, {
      ...(await print(parts, references)),
      metadata: merged(settings.defaultMetadata, request.metadata ?? latest?.metadata, settings.overrideMetadata),
      ruleSet: merged(settings.defaultRuleSet, request.ruleSet ?? latest?.ruleSet, settings.overrideRuleSet),
    })
  }

  private constructor(parts: Parts, content: Content) {
    this.#parts = parts
    this.content = content
  }

  /** Returns the newest version with this schema. A request without metadata or rules matches those of any version. */
  async findVersion(withDeleted = false): Promise<Version | undefined> {
    const { schemaType, schema, references } = this.content
    const wanted = fingerprintOf({ schemaType, schema, references })
    const known = this.#parts.normalize ? printed.normalized : printed.asGiven
    for (const version of this.#parts.state.versionsOf(this.#parts.subject, withDeleted).reverse()) {
      if (version.schemaType !== schemaType) continue
      if (version.fingerprint !== wanted && !known.has(version))
        known.set(version, await this.#fingerprintAsPrinted(version))
      const isSame = version.fingerprint === wanted || known.get(version) === wanted
      if (isSame && this.#hasContractOf(version)) return version
    }
    return undefined
  }

  async #fingerprintAsPrinted(version: Version): Promise<string> {
    const content = await this.#withStored(version, (schema) => print({ ...this.#parts, schema }, version.references))
    return content instanceof RegistryError ? '' : fingerprintOf(content)
  }

  #hasContractOf(version: Version): boolean {
    return (['metadata', 'ruleSet'] as const).every((part) => {
      const given = this.#parts.request[part]
      return given === undefined || [given, this.content[part]].map(sortedJson).includes(sortedJson(version[part]))
    })
  }

  /** Returns the versions that the compatibility level compares a new version with, the newest first. */
  predecessors(): Version[] {
    const { compatibilityLevel: level, compatibilityGroup: group } = this.#parts.state.settingsOf(this.#parts.subject)
    const inGroup = (version: Version) => !group || propertyOf(version, group) === propertyOf(this.content, group)
    const versions = this.#parts.state.versionsOf(this.#parts.subject).filter(inGroup).reverse()
    return level.endsWith('_TRANSITIVE') ? versions : versions.slice(0, 1)
  }

  /**
   * Returns the reasons why the schema cannot follow the first of these versions that it does not fit.
   * @param passed the comparisons that an earlier attempt of the same request has passed; gets the new comparisons
   */
  async incompatibilities(versions: readonly Version[], passed = new Set<string>()): Promise<string[]> {
    const level = this.#parts.state.settingsOf(this.#parts.subject).compatibilityLevel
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
    const { jobs, schema } = this.#parts
    const name = `version ${version.version}`
    const directions = { backward: !level.startsWith('FORWARD'), forward: !level.startsWith('BACKWARD') }
    const reasons = await this.#withStored(version, (old) => jobs.run('compare', { schema, old, ...directions }))
    if (reasons instanceof RegistryError) return [`${name} cannot be compared. ${reasons.message}`]
    return [
      ...reasons.backward.map((reason) => `the new schema cannot read data of ${name}: ${reason}`),
      ...reasons.forward.map((reason) => `${name} cannot read data of the new schema: ${reason}`),
    ]
  }

  /** Another registry may have stored a schema that is not valid here. */
  async #withStored<T>(version: Version, use: (schema: SchemaTexts) => Promise<T>): Promise<T | RegistryError> {
    try {
      return await use(textsIn(this.#parts.state, version))
    } catch (error) {
      if (error instanceof RegistryError) return error
      throw error
    }
  }
}

async function print({ jobs, schema, normalize }: Parts, references: readonly SchemaReference[]): Promise<Content> {
  return {
    schemaType: schema.type,
    schema: await jobs.run('print', { schema, normalize }),
    references: normalize ? references.toSorted((one, other) => (one.name < other.name ? -1 : 1)) : references,
  }
}

/** Replaces the version -1 by the number of the latest version. @throws RegistryError */
function resolved(state: RegistryState, { name, subject, version }: SchemaReference): SchemaReference {
  const found = state.find(subject, version === -1 ? 'latest' : version, version !== -1)
  if (found === undefined)
    throw invalidSchema(`the reference ${name} names version ${version} of subject ${subject}, which does not exist`)
  return { name, subject, version: found.version }
}
