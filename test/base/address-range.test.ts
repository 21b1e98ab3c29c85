import * as fc from 'fast-check'
import t from 'tap'
import { isInRange, parseAddressRange } from '../../src/base/address-range.ts'
import { addressBytes } from '../../src/base/ip-address.ts'

const contains = (range: string, host: string) => isInRange(addressBytes(host), parseAddressRange(range)!)

t.test('a CIDR range contains the addresses that begin with its network prefix, and no others', async (t) => {
  for (const [range, inside, outside] of [
    ['10.0.0.0/8', '10.255.255.255', '11.0.0.0'],
    ['10.1.2.3/8', '10.0.0.0', '9.255.255.255'],
    ['192.168.1.128/25', '192.168.1.255', '192.168.1.127'],
    ['10.0.0.1/32', '10.0.0.1', '10.0.0.2'],
    ['0.0.0.0/0', '255.1.2.3', '::1'],
    ['2001:db8::/33', '2001:db8:7fff::1', '2001:db8:8000::1'],
    ['::/0', 'fe80::1', '10.0.0.1'],
  ] as const) {
    t.ok(contains(range, inside), `${range} contains ${inside}`)
    t.notOk(contains(range, outside), `${range} does not contain ${outside}`)
  }
})

t.test(
  'for random IPv4 addresses and CIDR ranges, a range contains an address exactly if the address begins with the network prefix',
  async () => {
    const address = fc.integer({ min: 0, max: 2 ** 32 - 1 })
    const text = (value: number) => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.')
    const prefix = (value: number, length: number) => value.toString(2).padStart(32, '0').slice(0, length)
    await fc.assert(
      fc.property(address, address, fc.integer({ min: 0, max: 32 }), fc.boolean(), (one, random, length, near) => {
        const other = near ? (one ^ (random & 255)) >>> 0 : random
        return contains(`${text(one)}/${length}`, text(other)) === (prefix(one, length) === prefix(other, length))
      }),
      { numRuns: 500 },
    )
  },
)

t.test('invalid ranges are rejected', async (t) => {
  for (const text of [
    '10.0.0.0',
    '10.0.0.0/',
    '10.0.0.0/33',
    '10.0.0.256/8',
    '10.0.0/8',
    '10.0.0.0/255.0.0.0',
    '10.0.0.0/-1',
    '/8',
    '::/129',
    'example.com/8',
    '10.0.0.0/8/8',
  ])
    t.equal(parseAddressRange(text), undefined, text)
})
