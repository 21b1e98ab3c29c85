import { type Content, type Contract, fingerprintOf, merged, propertyOf, sortedJson } from './content.ts'
import { CODE, invalidSchema, RegistryError } from './errors.ts'
import { parseSchema } from './formats/parse.ts'
import {
  describeIncompatibility,
  type Schema,
  SchemaError,
  type SchemaReference,
  type SchemaSource,
  SchemaTooLargeError,
} from './formats/schema.ts'
import type { RegistryState, Version } from './state.ts'
import type { Turns } from './turns.ts'

/** A schema in a request. */
export interface SchemaRequest extends Contract, Omit<SchemaSource, 'schema'> {
  /** Undefined: the schema of the latest version, with another contract. */
  readonly schema: string | undefined
  readonly id?: number | undefined
  readonly version?: number | undefined
  /** Undefined: as the config says. */
  readonly normalize?: boolean | undefined
}

/** @throws RegistryError */
export function parsed(state: RegistryState, source: SchemaSource): Schema {
  try {
    return parseSchema(source, ({ subject, version }) => state.find(subject, version, true))
  } catch (error) {
    if (error instanceof SchemaTooLargeError)
      throw new RegistryError(CODE.TOO_LARGE, `Invalid schema: ${error.message}`)
    throw error instanceof SchemaError ? invalidSchema(error.message) : error
  }
}

/** Fingerprints of the versions' schemas as they are printed here. Other registries and releases print them otherwise. */
const printed = { asGiven: new WeakMap<Version, string>(), normalized: new WeakMap<Version, string>() }

/** The schema of a request, parsed, in comparison with the versions of one subject. */
export class Candidate {
  /** What a new version would have. */
  readonly content: Content
  readonly #state: RegistryState
  readonly #turns: Turns
  readonly #subject: string
  readonly #request: SchemaRequest
  readonly #schema: Schema
  readonly #normalizes: boolean

  /** @throws RegistryError if the schema or a reference is invalid */
  static of(state: RegistryState, turns: Turns, subject: string, request: SchemaRequest): Promise<Candidate> {
    return turns.run(() => new Candidate(state, turns, subject, request))
  }

  private constructor(state: RegistryState, turns: Turns, subject: string, request: SchemaRequest) {
    this.#state = state
    this.#turns = turns
    this.#subject = subject
    this.#request = request
    const settings = state.settingsOf(subject)
    const latest = state.find(subject, 'latest')
    const source = request.schema === undefined ? latest : { ...request, schema: request.schema }
    if (source === undefined) throw invalidSchema('the request has no schema')
    const references = (source.references ?? []).map((reference) => resolved(state, reference))
    this.#normalizes = request.normalize || settings.normalize === true
    this.#schema = parsed(state, { ...source, references })
    this.content = {
      ...this.#print(this.#schema, references),
      metadata: merged(settings.defaultMetadata, request.metadata ?? latest?.metadata, settings.overrideMetadata),
      ruleSet: merged(settings.defaultRuleSet, request.ruleSet ?? latest?.ruleSet, settings.overrideRuleSet),
    }
  }

  #print(schema: Schema, references: readonly SchemaReference[]): Content {
    if (!this.#normalizes) return { schemaType: schema.type, schema: schema.text, references }
    const sorted = references.toSorted((one, other) => (one.name < other.name ? -1 : 1))
    return { schemaType: schema.type, schema: schema.normalText(), references: sorted }
  }

  /** Returns the newest version with this schema. A request without metadata or rules matches those of any version. */
  async findVersion(withDeleted = false): Promise<Version | undefined> {
    const { schemaType, schema, references } = this.content
    const wanted = fingerprintOf({ schemaType, schema, references })
    const known = this.#normalizes ? printed.normalized : printed.asGiven
    for (const version of this.#state.versionsOf(this.#subject, withDeleted).reverse()) {
      if (version.schemaType !== schemaType) continue
      if (version.fingerprint !== wanted && !known.has(version))
        known.set(version, await this.#turns.run(() => this.#fingerprintAsPrinted(version)))
      const isSame = version.fingerprint === wanted || known.get(version) === wanted
      if (isSame && this.#hasContractOf(version)) return version
    }
    return undefined
  }

  #fingerprintAsPrinted(version: Version): string {
    const schema = this.#stored(version)
    return schema instanceof RegistryError ? '' : fingerprintOf(this.#print(schema, version.references))
  }

  #hasContractOf(version: Version): boolean {
    return (['metadata', 'ruleSet'] as const).every((part) => {
      const given = this.#request[part]
      return given === undefined || [given, this.content[part]].map(sortedJson).includes(sortedJson(version[part]))
    })
  }

  /** Returns the versions that the compatibility level compares a new version with, the newest first. */
  predecessors(): Version[] {
    const { compatibilityLevel: level, compatibilityGroup: group } = this.#state.settingsOf(this.#subject)
    const inGroup = (version: Version) => !group || propertyOf(version, group) === propertyOf(this.content, group)
    const versions = this.#state.versionsOf(this.#subject).filter(inGroup).reverse()
    return level.endsWith('_TRANSITIVE') ? versions : versions.slice(0, 1)
  }

  /**
   * Returns the reasons why the schema cannot follow the first of these versions that it does not fit.
   * @param passed the comparisons that an earlier attempt of the same request has passed; gets the new comparisons
   */
  async incompatibilities(versions: readonly Version[], passed = new Set<string>()): Promise<string[]> {
    const level = this.#state.settingsOf(this.#subject).compatibilityLevel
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
    const name = `version ${version.version}`
    const old = await this.#turns.run(() => this.#stored(version))
    if (old instanceof RegistryError) return [`${name} cannot be compared. ${old.message}`]
    const reasons = async (reader: Schema, writer: Schema, what: string) =>
      (await this.#turns.run(() => reader.incompatibilities(writer))).map(
        (reason) => `${what}: ${describeIncompatibility(reason)}`,
      )
    const own = this.#schema
    return [
      ...(level.startsWith('FORWARD') ? [] : await reasons(own, old, `the new schema cannot read data of ${name}`)),
      ...(level.startsWith('BACKWARD') ? [] : await reasons(old, own, `${name} cannot read data of the new schema`)),
    ]
  }

  /** Another registry may have stored a schema that is not valid here. */
  #stored(version: Version): Schema | RegistryError {
    try {
      return parsed(this.#state, version)
    } catch (error) {
      if (error instanceof RegistryError) return error
      throw error
    }
  }
}

/** Replaces the version -1 by the number of the latest version. @throws RegistryError */
function resolved(state: RegistryState, { name, subject, version }: SchemaReference): SchemaReference {
  const found = state.find(subject, version === -1 ? 'latest' : version, version !== -1)
  if (found === undefined)
    throw invalidSchema(`the reference ${name} names version ${version} of subject ${subject}, which does not exist`)
  return { name, subject, version: found.version }
}
