/**
 * This file implements the 64-bit XXH3 hash with seed 0, following the xxHash specification. It uses slow BigInt
 * arithmetic, so it is suitable only for small inputs.
 */

const PRIME32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn] as const
const PRIME64 = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
] as const

const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
    'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
    '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
)
const STRIPE_BYTES = 64
const STRIPES_IN_BLOCK = 16

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value)
const secret = (at: number): bigint => SECRET.readBigUInt64LE(at)
const rotateLeft = (value: bigint, bits: bigint): bigint => u64(value << bits) | (value >> (64n - bits))
const foldProduct = (one: bigint, other: bigint): bigint => u64(one * other) ^ ((one * other) >> 64n)

/** Returns the unsigned hash of the input, which must have at least 4 bytes. */
export function xxh3(input: Buffer): bigint {
  if (input.length <= 8) return upTo8(input)
  if (input.length <= 16) return upTo16(input)
  if (input.length <= 128) return upTo128(input)
  return input.length <= 240 ? upTo240(input) : inStripes(input)
}

function avalanche(sum: bigint): bigint {
  const value = u64(sum)
  const mixed = u64((value ^ (value >> 37n)) * 0x165667919e3779f9n)
  return mixed ^ (mixed >> 32n)
}

const mix16 = (input: Buffer, at: number, secretAt: number): bigint =>
  foldProduct(input.readBigUInt64LE(at) ^ secret(secretAt), input.readBigUInt64LE(at + 8) ^ secret(secretAt + 8))

function upTo8(input: Buffer): bigint {
  const multiplier = 0x9fb21c651e98df25n
  const ends = (BigInt(input.readUInt32LE(0)) << 32n) | BigInt(input.readUInt32LE(input.length - 4))
  let value = ends ^ secret(8) ^ secret(16)
  value = u64((value ^ rotateLeft(value, 49n) ^ rotateLeft(value, 24n)) * multiplier)
  value = u64((value ^ ((value >> 35n) + BigInt(input.length))) * multiplier)
  return value ^ (value >> 28n)
}

function upTo16(input: Buffer): bigint {
  const low = input.readBigUInt64LE(0) ^ secret(24) ^ secret(32)
  const high = input.readBigUInt64LE(input.length - 8) ^ secret(40) ^ secret(48)
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64LE(low)
  return avalanche(BigInt(input.length) + bytes.readBigUInt64BE() + high + foldProduct(low, high))
}

function upTo128(input: Buffer): bigint {
  let sum = BigInt(input.length) * PRIME64[0]
  for (let i = 0; i * 32 < input.length; i++) {
    sum += mix16(input, i * 16, i * 32) + mix16(input, input.length - (i + 1) * 16, i * 32 + 16)
  }
  return avalanche(sum)
}

function upTo240(input: Buffer): bigint {
  let sum = BigInt(input.length) * PRIME64[0]
  for (let at = 0; at < 128; at += 16) sum += mix16(input, at, at)
  sum = avalanche(sum)
  for (let at = 128; at + 16 <= input.length; at += 16) sum += mix16(input, at, at - 125)
  return avalanche(sum + mix16(input, input.length - 16, 119))
}

function inStripes(input: Buffer): bigint {
  // BigUint64Array truncates each sum to 64 bits.
  const lanes = BigUint64Array.of(PRIME32[2], ...PRIME64.slice(0, 4), PRIME32[1], PRIME64[4], PRIME32[0])
  const accumulate = (at: number, secretAt: number) => {
    for (let i = 0; i < 8; i++) {
      const word = input.readBigUInt64LE(at + i * 8)
      const keyed = word ^ secret(secretAt + i * 8)
      lanes[i ^ 1]! += word
      lanes[i]! += (keyed & 0xffffffffn) * (keyed >> 32n)
    }
  }
  for (let stripe = 0; (stripe + 1) * STRIPE_BYTES < input.length; stripe++) {
    accumulate(stripe * STRIPE_BYTES, (stripe % STRIPES_IN_BLOCK) * 8)
    if ((stripe + 1) % STRIPES_IN_BLOCK !== 0) continue
    for (const [i, lane] of lanes.entries()) lanes[i] = (lane ^ (lane >> 47n) ^ secret(128 + i * 8)) * PRIME32[0]
  }
  accumulate(input.length - STRIPE_BYTES, 121)
  let sum = BigInt(input.length) * PRIME64[0]
  for (let i = 0; i < 8; i += 2) sum += foldProduct(lanes[i]! ^ secret(11 + i * 8), lanes[i + 1]! ^ secret(19 + i * 8))
  return avalanche(sum)
}
