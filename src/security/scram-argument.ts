import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { Random } from '../base/random.ts'
import { record } from '../metadata/record.ts'
import { credentialOf, isScram, SCRAM_ITERATIONS, SCRAM_NUMBER } from '../metadata/scram.ts'
import { randomText, saltedPassword } from './scram.ts'

const KNOWN = ['name', 'password', 'saltedpassword', 'salt', 'iterations']

/** The error for an invalid credential. Its message quotes nothing that could be a secret. */
export class ScramArgumentError extends Error {
  override name = 'ScramArgumentError'
}

/**
 * Parses a credential in the format of `kafka-storage format --add-scram` (KIP-900):
 * `SCRAM-SHA-256=[name=alice,password=secret]`. `iterations` and `salt` are optional; `saltedpassword` can replace the
 * password. `salt` and `saltedpassword` are in base64. Throws a ScramArgumentError if the text is invalid.
 */
export function parseScramArgument(text: string, random: Random): MetadataRecord {
  const [, mechanism = '', list] = /^\s*([^=]+)=\[(.*)\]\s*$/s.exec(text) ?? []
  if (list === undefined)
    throw new ScramArgumentError('expected a credential such as SCRAM-SHA-256=[name=alice,password=secret]')
  if (!isScram(mechanism))
    throw new ScramArgumentError(`unknown mechanism ${mechanism}; use ${Object.keys(SCRAM_NUMBER).join(' or ')}`)
  const parts = partsOf(list)
  const name = parts.get('name')
  if (!name) throw new ScramArgumentError('name= is missing')
  const iterations = iterationsOf(parts.get('iterations'))
  const givenSalt = bytesOf(parts, 'salt')
  const salt = givenSalt ?? Buffer.from(randomText(random))
  const password = parts.get('password')
  const given = bytesOf(parts, 'saltedpassword')
  if (!password && given === undefined) throw new ScramArgumentError(`${name} needs password= or saltedpassword=`)
  if (!password && givenSalt === undefined) throw new ScramArgumentError(`${name} has saltedpassword= and no salt=`)
  const salted = password ? saltedPassword(mechanism, password, salt, iterations) : given!
  const credential = credentialOf(mechanism, salted, salt, iterations)
  return record('UserScramCredentialRecord', 0, { name, mechanism: SCRAM_NUMBER[mechanism], ...credential })
}

function partsOf(list: string): Map<string, string> {
  const parts = new Map<string, string>()
  for (const part of list.split(',')) {
    const [, key = '', quoted, plain = ''] = /^\s*([a-z]+)=(?:"(.*)"|(.*))$/s.exec(part) ?? []
    if (!KNOWN.includes(key)) throw new ScramArgumentError(`expected ${KNOWN.join('=, ')}= between the brackets`)
    parts.set(key, quoted ?? plain)
  }
  return parts
}

function iterationsOf(text: string | undefined): number {
  const { min, max } = SCRAM_ITERATIONS
  const iterations = text === undefined ? min : /^\d+$/.test(text) ? Number(text) : Number.NaN
  if (iterations >= min && iterations <= max) return iterations
  throw new ScramArgumentError(`iterations=${text}: expected ${min} to ${max}`)
}

function bytesOf(parts: ReadonlyMap<string, string>, key: string): Buffer | undefined {
  const text = parts.get(key)
  if (text === undefined) return undefined
  const bytes = Buffer.from(text, 'base64')
  if (bytes.length === 0 || bytes.toString('base64') !== text) throw new ScramArgumentError(`${key} is not base64`)
  return bytes
}
