import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import {
  ANONYMOUS,
  decodePrincipal,
  encodePrincipal,
  isSamePrincipal,
  parsePrincipal,
  principalText,
  userPrincipal,
} from '../../src/security/principal.ts'

t.test('a principal stays the same after encoding and decoding', (t) => {
  const principals = [ANONYMOUS, userPrincipal('alice'), { type: 'Robot', name: 'ä:b', tokenAuthenticated: true }]
  for (const principal of principals) t.same(decodePrincipal(encodePrincipal(principal)), principal)
  // The expected bytes are the version 0 as an int16, the principal's type and name as compact strings, a boolean, and
  // an empty list of tagged fields.
  t.equal(encodePrincipal(userPrincipal('al')).toString('hex'), `000005${'55736572'}03${'616c'}0000`)
  t.end()
})

t.test('decoding a principal from invalid bytes fails', (t) => {
  const whole = encodePrincipal(userPrincipal('alice'))
  const otherVersion = Buffer.from(whole)
  otherVersion.writeInt16BE(1)
  for (const bytes of [null, Buffer.alloc(0), Buffer.alloc(1), otherVersion, whole.subarray(0, whole.length - 1)])
    t.throws(() => decodePrincipal(bytes), { code: ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE })
  t.end()
})

t.test('principals have the text format User:name', (t) => {
  t.equal(principalText(ANONYMOUS), 'User:ANONYMOUS')
  t.same(parsePrincipal('User:CN=a:b'), userPrincipal('CN=a:b'))
  for (const text of ['', 'alice', ':alice', 'User:']) t.equal(parsePrincipal(text), undefined, text)
  t.ok(isSamePrincipal(userPrincipal('a'), { ...userPrincipal('a'), tokenAuthenticated: true }))
  t.notOk(isSamePrincipal(userPrincipal('a'), userPrincipal('b')))
  t.notOk(isSamePrincipal(userPrincipal('a'), { ...userPrincipal('a'), type: 'Group' }))
  t.end()
})
