import { DecodeError, ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { DefaultPrincipalData } from '../../protocol/principal.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { Writer } from '../../protocol/wire/writer.ts'

/** The authenticated identity of a client. ACLs and quotas refer to clients by this identity. */
export interface Principal {
  /** The principal's type. All principals that this broker creates have the type `User`. */
  readonly type: string
  readonly name: string
  /** True if the client has logged in with a delegation token. Such a client cannot request another token (KIP-48). */
  readonly tokenAuthenticated: boolean
}

const USER_TYPE = 'User'

export const userPrincipal = (name: string): Principal => ({ type: USER_TYPE, name, tokenAuthenticated: false })

/** Principal of clients on listeners without authentication. */
export const ANONYMOUS: Principal = Object.freeze(userPrincipal('ANONYMOUS'))

/** Formats a principal as text such as `User:alice`, which is the form used in ACLs and in super.users. */
export const principalText = ({ type, name }: Principal): string => `${type}:${name}`

/** Parses a principal such as `User:alice`. The name may contain colons. Returns undefined if the text is invalid. */
export function parsePrincipal(text: string): Principal | undefined {
  const colon = text.indexOf(':')
  if (colon <= 0 || colon === text.length - 1) return undefined
  return { type: text.slice(0, colon), name: text.slice(colon + 1), tokenAuthenticated: false }
}

/** Compares type and name, but not `tokenAuthenticated`. */
export const isSamePrincipal = (one: Principal, other: Principal): boolean =>
  one.type === other.type && one.name === other.name

/** Encodes a principal for an Envelope: an int16 version, then DefaultPrincipalData (KIP-590). */
export function encodePrincipal(principal: Principal): Buffer {
  const version = DefaultPrincipalData.newest
  const writer = new Writer()
  writer.int16(version)
  DefaultPrincipalData.encode(writer, version, principal)
  return Buffer.concat(writer.finish())
}

/**
 * Decodes the principal of an Envelope request. Throws a ProtocolError with PRINCIPAL_DESERIALIZATION_FAILURE if the
 * bytes are invalid or null.
 */
export function decodePrincipal(bytes: Buffer | null): Principal {
  try {
    const reader = new Reader(bytes ?? Buffer.alloc(0))
    const version = reader.int16()
    if (version < DefaultPrincipalData.oldest || version > DefaultPrincipalData.newest)
      throw new DecodeError(`unknown principal version ${version}`)
    const { type, name, tokenAuthenticated } = DefaultPrincipalData.decode(reader, version)
    return { type, name, tokenAuthenticated }
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause
    throw new ProtocolError(ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE, cause.message, { cause })
  }
}
