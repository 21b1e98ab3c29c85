import t from 'tap'
import { clientSubject, clientsText, contentsText } from '../../../src/tools/findings/words.ts'

t.test('text is quoted, and other bytes are shown as an integer or in hex', async (t) => {
  const shown = (value: Buffer) => contentsText({ key: null, value }).replace('the key null and the value ', '')
  t.equal(shown(Buffer.from('Müller\n')), '"Müller\\n"')
  t.equal(shown(Buffer.alloc(101, 'a')), `"${'a'.repeat(100)}"...`)
  t.equal(shown(Buffer.from([0, 0, 0, 17])), '17 (int32)')
  t.equal(shown(Buffer.alloc(1200, 0x83)), `0x${'83'.repeat(16)}... (1,200 bytes)`)
})

t.test('a client without an id is called so', async (t) => {
  t.same(['shop', ''].map(clientSubject), ['Client shop', 'A client without an id'])
  t.equal(clientsText(['a', '', 'b']), 'client a, b and a client without an id')
  t.equal(clientsText(['', '']), 'a client without an id')
})
