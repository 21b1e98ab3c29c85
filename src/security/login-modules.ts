// This file finds the JAAS login module of a SASL mechanism. The module's options contain the users and their
// passwords.
import { isScram } from '../metadata/scram.ts'
import { type JaasEntry, JaasError, type JaasFile, parseJaas } from './jaas.ts'
import { OAUTHBEARER, OAUTHBEARER_MODULE } from './oauth/settings.ts'
import { SaslConfigError } from './sasl-config-error.ts'

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule'

export const CLIENT_SECTION = 'KafkaClient'

/** The options of a login module. */
export interface Login {
  readonly options: JaasEntry['options']
  /** The configuration key or JAAS file section in which the login module is configured. Used in error messages. */
  readonly place: string
}

export const moduleOf = (mechanism: string): string =>
  isScram(mechanism) ? SCRAM_MODULE : mechanism === OAUTHBEARER ? OAUTHBEARER_MODULE : PLAIN_MODULE

/** Returns the JAAS section names to look up for a listener, most specific first. Only the first one found is used. */
export const serverSections = (listener: string): string[] => [`${listener.toLowerCase()}.KafkaServer`, 'KafkaServer']

/**
 * Parses the value of a sasl.jaas.config key, and returns the options of its login module. Throws a SaslConfigError if
 * the text is invalid, or if it names a module that does not belong to the mechanism.
 */
export function loginInKey(mechanism: string, key: string, text: string): Login {
  let entry: JaasEntry
  try {
    entry = parseJaas(text)
  } catch (cause) {
    if (!(cause instanceof JaasError)) throw cause
    throw new SaslConfigError(`${key}: ${cause.message}.`, { cause })
  }
  if (entry.module === moduleOf(mechanism)) return { options: entry.options, place: key }
  throw new SaslConfigError(`${key}: mechanism ${mechanism} needs ${moduleOf(mechanism)}, not ${entry.module}.`)
}

/**
 * Returns the login module of a mechanism from a JAAS file. Throws a SaslConfigError if the file, the section or the
 * module is missing.
 */
export function loginInFile(file: JaasFile, sections: readonly string[], mechanism: string): Login {
  if (file.problem !== undefined) throw new SaslConfigError(`Mechanism ${mechanism}: ${file.problem}.`)
  const section = sections.find((name) => file.sections.has(name))
  if (section === undefined)
    throw new SaslConfigError(`Mechanism ${mechanism}: ${file.name} has no section ${sections.join(' or ')}.`)
  const place = placeOf(file, section)
  if (!file.sections.get(section)!.some(({ module }) => module === moduleOf(mechanism)))
    throw new SaslConfigError(`${place} lacks ${moduleOf(mechanism)}, which mechanism ${mechanism} needs.`)
  return { options: optionsInFile(file, [section], mechanism), place }
}

/**
 * Returns the login with which a node authenticates itself. If the mechanism's module has no user name, the
 * first other module of the section that has one counts, since Java gives all of them to the same subject.
 */
export function ownLoginInFile(file: JaasFile, sections: readonly string[], mechanism: string): Login {
  const section = sections.find((name) => file.sections.has(name)) ?? ''
  const other = file.sections
    .get(section)
    ?.find(({ module, options }) => [PLAIN_MODULE, SCRAM_MODULE].includes(module) && options.has('username'))
  if (other === undefined || optionsInFile(file, sections, mechanism).has('username'))
    return loginInFile(file, sections, mechanism)
  return { options: other.options, place: placeOf(file, section) }
}

const placeOf = (file: JaasFile, section: string): string => `The section ${section} of ${file.name}`

/**
 * Returns the options of a SASL mechanism's login module in a JAAS file, or an empty map if the module is missing. If
 * the section lists the module more than once, the first value of each option wins, as in Apache Kafka.
 */
export function optionsInFile(
  file: JaasFile | undefined,
  sections: readonly string[],
  mechanism: string,
): JaasEntry['options'] {
  const entries = sections.map((name) => file?.sections.get(name)).find(Boolean) ?? []
  const own = entries.filter(({ module }) => module === moduleOf(mechanism))
  return new Map(own.reverse().flatMap(({ options }) => [...options]))
}
