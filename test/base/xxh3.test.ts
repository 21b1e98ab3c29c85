import t from 'tap'
import { xxh3 } from '../../src/base/xxh3.ts'

/**
 * The expected hashes, keyed by input length. XXH3 switches to another method at certain lengths, so the table has
 * lengths just below and just above each switch. The hashes were computed with hash4j 0.22.0, which Apache Kafka uses.
 */
const HASHES = {
  4: 0x02169b0691d41dc2n,
  8: 0xdbcfd5a8d03b01f9n,
  9: 0x7991eaf7a9382174n,
  16: 0x450599bd4ceef11an,
  17: 0x9a8d66aebf2a7fa1n,
  32: 0x0023b309a5e96968n,
  33: 0xae2d6346b995b0a8n,
  128: 0x2ec93cb794c593dan,
  129: 0x0bdf6595caae85b3n,
  240: 0x36ba89caccb1e42dn,
  241: 0x23b8bdf1f19b4989n,
  255: 0x1929fd5c8ee3d56en,
  256: 0x3c84824eb061b9a2n,
  257: 0x72cecb2c7b760043n,
  1023: 0x6e0c2276801f40d3n,
  1024: 0xc47078768d4075a6n,
  1025: 0xe4a607b67c5b0008n,
  1088: 0x75f39bd8e6fac927n,
  2048: 0x04d7afc767dc8824n,
  2049: 0x2ac64bdeda0f9687n,
  10000: 0x218433d2447d9ecdn,
}

t.test('XXH3 gives the same hashes as hash4j, which Apache Kafka uses', async (t) => {
  for (const [length, hash] of Object.entries(HASHES)) {
    const input = Buffer.from(Array.from({ length: Number(length) }, (_, i) => (i * i + 31 * i + (i >> 8) + 7) & 255))
    t.equal(xxh3(input), hash, `${length} bytes`)
  }
})
