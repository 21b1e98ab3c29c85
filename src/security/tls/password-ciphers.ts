// This file implements the password-based decryption and the integrity checks for PKCS12 stores and PKCS #8 keys (RFC
// 7292 and RFC 8018).
import { createDecipheriv, createHash, createHmac, createPrivateKey, type KeyObject, pbkdf2Sync } from 'node:crypto'
import { createRequire } from 'node:module'
import type Forge from 'node-forge'
import { type DerValue, fieldsOf, integerOf, octetsOf, oidOf, readValue, TAG } from './der.ts'
import { parseKey } from './store-content.ts'

/**
 * The maximum iteration count of a key derivation. Java has the same limit. The count is read from the key file or
 * store, and each iteration takes about a microsecond, so without a limit a file could block the process for a long
 * time.
 */
const MAX_ITERATIONS = 5_000_000

const PBKDF2 = '1.2.840.113549.1.5.12'
const PBES2 = '1.2.840.113549.1.5.13'
const PBMAC1 = '1.2.840.113549.1.5.14'

/** Maps the ASN.1 object identifier of a hash function, or of its HMAC, to Node's name for that hash function. */
const HASHES: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.5': 'md5',
  '1.3.14.3.2.26': 'sha1',
  '2.16.840.1.101.3.4.2.1': 'sha256',
  '2.16.840.1.101.3.4.2.2': 'sha384',
  '2.16.840.1.101.3.4.2.3': 'sha512',
  '2.16.840.1.101.3.4.2.4': 'sha224',
  '2.16.840.1.101.3.4.2.5': 'sha512-224',
  '2.16.840.1.101.3.4.2.6': 'sha512-256',
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.8': 'sha224',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
  '1.2.840.113549.2.12': 'sha512-224',
  '1.2.840.113549.2.13': 'sha512-256',
}

interface Cipher {
  readonly name: string
  readonly keyBytes: number
}

const DES: Cipher = { name: 'des-cbc', keyBytes: 8 }
const TRIPLE_DES: Cipher = { name: 'des-ede3-cbc', keyBytes: 24 }

const PBES2_CIPHERS: Readonly<Record<string, Cipher>> = {
  '2.16.840.1.101.3.4.1.2': { name: 'aes-128-cbc', keyBytes: 16 },
  '2.16.840.1.101.3.4.1.22': { name: 'aes-192-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.42': { name: 'aes-256-cbc', keyBytes: 32 },
  '1.2.840.113549.3.7': TRIPLE_DES,
  '1.3.14.3.2.7': DES,
}

/** The older encryption schemes that the PKCS12 standard itself defines. Java 8 and OpenSSL 1 use them by default. */
const PKCS12_CIPHERS: Readonly<Record<string, Cipher>> = {
  '1.2.840.113549.1.12.1.3': TRIPLE_DES,
  '1.2.840.113549.1.12.1.4': { name: 'des-ede-cbc', keyBytes: 16 },
  '1.2.840.113549.1.12.1.5': { name: 'rc2', keyBytes: 16 },
  '1.2.840.113549.1.12.1.6': { name: 'rc2', keyBytes: 5 },
}

/**
 * The hash functions of PBES1, an old password-based encryption scheme. PBES1 was the default of `openssl pkcs8` before
 * OpenSSL 1.1.
 */
const PBES1_HASHES: Readonly<Record<string, string>> = {
  '1.2.840.113549.1.5.3': 'md5',
  '1.2.840.113549.1.5.10': 'sha1',
}

/** The ids that tell the PKCS12 key derivation whether to derive a key, an IV or a MAC key. */
const PURPOSE = { key: 1, iv: 2, mac: 3 } as const

class UnsupportedAlgorithm extends Error {
  constructor(id: string) {
    super(`it is protected with the algorithm ${id}, which is not supported; export it again with AES and SHA-256`)
  }
}

/** Decrypts a private key in PKCS #8 format (EncryptedPrivateKeyInfo). Returns undefined if the password is wrong. */
export function decryptKey(encrypted: Buffer, password: string, name: string): KeyObject | undefined {
  let plain: DerValue | undefined
  try {
    const [algorithm, data] = fieldsOf(readValue(encrypted))
    plain = decrypt(algorithm, octetsOf(data), password)
  } catch (cause) {
    if (cause instanceof RangeError) throw new Error(`${name} is damaged`, { cause })
    if (!(cause instanceof UnsupportedAlgorithm)) throw cause
    try {
      // This file does not implement the key's encryption algorithm, so the key is passed to OpenSSL. OpenSSL supports
      // more algorithms, such as scrypt and Camellia.
      return createPrivateKey({ key: encrypted, format: 'der', type: 'pkcs8', passphrase: password })
    } catch {
      throw new Error(`${name} has another password, or ${cause.message}`, { cause })
    }
  }
  return plain && parseKey(plain.encoded, name)
}

/** Decrypts an ASN.1 sequence. Returns undefined if the password is wrong. */
export function decrypt(algorithm: DerValue | undefined, data: Buffer, password: string): DerValue | undefined {
  for (const { cipher, key, iv } of cipherSettings(algorithm, password)) {
    try {
      const plain = decipher(cipher, key, iv, data)
      const value = readValue(plain)
      if (value.tag === TAG.SEQUENCE && value.encoded.length === plain.length) return value
    } catch {
      // Ignore the error, which only means that the password is wrong. Decrypting with a wrong password yields bad
      // padding or invalid ASN.1.
    }
  }
  return undefined
}

/**
 * Verifies the message authentication code (MAC) of a PKCS12 store. Returns false if the password is wrong or the
 * content was changed.
 */
export function isMacValid(macData: DerValue, content: Buffer, password: string): boolean {
  const [digestInfo, salt, count] = fieldsOf(macData)
  const [algorithm, mac] = fieldsOf(digestInfo)
  const [id, parameters] = fieldsOf(algorithm)
  const matches = (hash: string, key: Buffer) => createHmac(hash, key).update(content).digest().equals(octetsOf(mac))
  if (oidOf(id) === PBMAC1) {
    const [derivation, scheme] = fieldsOf(parameters)
    return matches(known(HASHES, fieldsOf(scheme)[0]), pbkdf2(derivation, password))
  }
  const hash = known(HASHES, id)
  const iterations = count === undefined ? 1 : iterationsIn(count)
  return pkcs12Passwords(password).some((bytes) =>
    matches(hash, pkcs12Key(hash, bytes, octetsOf(salt), iterations, PURPOSE.mac, octetsOf(mac).length)),
  )
}

/** Encodes text as big-endian UTF-16, which matches Java's `char` values. */
export const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16()

/**
 * Returns the byte sequences that may represent a password in a PKCS12 store; the caller tries each one. PKCS12 ends a
 * password with a zero character. Some tools omit that character if the password is empty, so an empty password has two
 * possible sequences.
 */
const pkcs12Passwords = (password: string): Buffer[] => [utf16(`${password}\0`), ...(password ? [] : [utf16('')])]

function cipherSettings(algorithm: DerValue | undefined, password: string) {
  const [id, parameters] = fieldsOf(algorithm)
  const [first, second] = fieldsOf(parameters)
  if (oidOf(id) === PBES2) {
    const [cipherId, iv] = fieldsOf(second)
    const cipher = known(PBES2_CIPHERS, cipherId)
    return [{ cipher, key: pbkdf2(first, password, cipher.keyBytes), iv: octetsOf(iv) }]
  }
  const [salt, iterations, hash] = [octetsOf(first), iterationsIn(second), PBES1_HASHES[oidOf(id)]]
  if (hash !== undefined) {
    const derived = repeatedHash(hash, Buffer.concat([Buffer.from(password), salt]), iterations)
    return [{ cipher: DES, key: derived.subarray(0, 8), iv: derived.subarray(8, 16) }]
  }
  const cipher = known(PKCS12_CIPHERS, id)
  return pkcs12Passwords(password).map((bytes) => ({
    cipher,
    key: pkcs12Key('sha1', bytes, salt, iterations, PURPOSE.key, cipher.keyBytes),
    iv: pkcs12Key('sha1', bytes, salt, iterations, PURPOSE.iv, 8),
  }))
}

function decipher(cipher: Cipher, key: Buffer, iv: Buffer, data: Buffer): Buffer {
  if (cipher.name === 'rc2') return decipherRc2(key, iv, data)
  // OpenSSL 3 has retired DES, but triple DES with three equal keys is the same cipher.
  if (cipher === DES) return decipher(TRIPLE_DES, Buffer.concat([key, key, key]), iv, data)
  const stream = createDecipheriv(cipher.name, key, iv)
  return Buffer.concat([stream.update(data), stream.final()])
}

/**
 * Decrypts RC2 data with the library node-forge, because OpenSSL 3 has retired RC2. RC2 is still needed, because Java 8
 * uses RC2 to encrypt the certificates of every PKCS12 store.
 */
function decipherRc2(key: Buffer, iv: Buffer, data: Buffer): Buffer {
  const { rc2, util } = createRequire(import.meta.url)('node-forge') as typeof Forge
  const stream = rc2.createDecryptionCipher(key.toString('latin1'), 8 * key.length)
  stream.start(iv.toString('latin1'))
  stream.update(util.createBuffer(data.toString('latin1')))
  if (!stream.finish()) throw new Error('wrong padding')
  return Buffer.from(stream.output.getBytes(), 'latin1')
}

/**
 * Derives a key from a password with PBKDF2. If `keyBytes` is omitted, the key length is read from the parameters in
 * `derivation`.
 */
function pbkdf2(derivation: DerValue | undefined, password: string, keyBytes?: number): Buffer {
  const [id, parameters] = fieldsOf(derivation)
  if (oidOf(id) !== PBKDF2) throw new UnsupportedAlgorithm(oidOf(id))
  const [salt, count, ...optional] = fieldsOf(parameters)
  const hmac = optional.find(({ tag }) => tag === TAG.SEQUENCE)
  const hash = hmac === undefined ? 'sha1' : known(HASHES, fieldsOf(hmac)[0])
  const length = checkedLength(keyBytes ?? integerOf(optional[0]))
  return pbkdf2Sync(password, octetsOf(salt), iterationsIn(count), length, hash)
}

/** Derives a key from a password with the algorithm that PKCS12 defines (RFC 7292, appendix B.2). */
function pkcs12Key(hash: string, password: Buffer, salt: Buffer, iterations: number, purpose: number, length: number) {
  const blockBytes = /^sha(384|512)/.test(hash) ? 128 : 64
  const inBlocks = (bytes: Buffer) =>
    bytes.length === 0 ? bytes : Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes)
  const input = Buffer.concat([inBlocks(salt), inBlocks(password)])
  let key = Buffer.alloc(0)
  while (key.length < checkedLength(length)) {
    const digest = repeatedHash(hash, Buffer.concat([Buffer.alloc(blockBytes, purpose), input]), iterations)
    key = Buffer.concat([key, digest])
    // Update each block of the input as RFC 7292 prescribes: block = block + addend + 1, as big-endian numbers. The
    // addend is the digest, repeated to fill a block.
    const addend = inBlocks(digest)
    for (let at = input.length - 1, carry = 0; at >= 0; at--) {
      const sum = input[at]! + addend[at % blockBytes]! + ((at + 1) % blockBytes === 0 ? 1 : carry)
      input[at] = sum & 0xff
      carry = sum >> 8
    }
  }
  return key.subarray(0, length)
}

function repeatedHash(hash: string, bytes: Buffer, iterations: number): Buffer {
  let digest = bytes
  for (let round = 0; round < iterations; round++) digest = createHash(hash).update(digest).digest()
  return digest
}

function iterationsIn(value: DerValue | undefined): number {
  const count = integerOf(value)
  if (count >= 1 && count <= MAX_ITERATIONS) return count
  throw new Error(`its password is hashed ${count} times; the count must be from 1 to ${MAX_ITERATIONS}`)
}

/**
 * Refuses to derive a key of more than 64 bytes. No supported algorithm needs more, and longer keys take more time to
 * derive.
 */
function checkedLength(keyBytes: number): number {
  if (keyBytes > 64) throw new RangeError('a derived key is too long')
  return keyBytes
}

function known<T>(table: Readonly<Record<string, T>>, id: DerValue | undefined): T {
  const found = table[oidOf(id)]
  if (found === undefined) throw new UnsupportedAlgorithm(oidOf(id))
  return found
}
