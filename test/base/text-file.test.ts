import fc from 'fast-check'
import t from 'tap'
import { decodeTextFile } from '../../src/base/text-file.ts'

const MARK = '\ufeff'
const text = 'broker.rack=Überlingen ✓ 🚀\r\nname = "x"\n'
const utf16le = (value: string) => Buffer.from(value, 'utf16le')

t.test('a file decodes to the same text in every encoding that editors write', async (t) => {
  t.equal(decodeTextFile(Buffer.from(text)), text, 'UTF-8')
  t.equal(decodeTextFile(Buffer.from(MARK + text)), text, 'UTF-8 with a byte-order mark')
  t.equal(decodeTextFile(utf16le(MARK + text)), text, 'UTF-16, little endian')
  t.equal(decodeTextFile(utf16le(MARK + text).swap16()), text, 'UTF-16, big endian')
  t.equal(decodeTextFile(new Uint8Array()), '')
})

t.test('random text is decoded correctly from UTF-8, with or without a byte-order mark, and from UTF-16', async () => {
  const texts = fc.string({ unit: 'grapheme' }).filter((value) => !value.includes('\0') && !value.startsWith(MARK))
  fc.assert(
    fc.property(texts, (value) => {
      const files = [Buffer.from(value), Buffer.from(MARK + value), utf16le(MARK + value)]
      return files.every((file) => decodeTextFile(file, 'latin1') === value)
    }),
  )
})

t.test('text that is neither UTF-8 nor UTF-16 is rejected, unless the file format allows Latin-1', async (t) => {
  const bytes = Buffer.from('rack=Überlingen', 'latin1')
  t.throws(() => decodeTextFile(bytes), /neither UTF-8 nor UTF-16 text; save it as UTF-8/)
  t.equal(decodeTextFile(bytes, 'latin1'), 'rack=Überlingen')
  const mixed = Buffer.concat([Buffer.from('# '), bytes, Buffer.from('\nrack=Überlingen\r\n')])
  t.equal(decodeTextFile(mixed, 'latin1'), '# rack=Überlingen\nrack=Überlingen\r\n', 'line by line')
})

t.test('an unsupported encoding is rejected, and the error names the encoding', async (t) => {
  const utf32 = Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0])
  t.throws(() => decodeTextFile(utf32, 'latin1'), /UTF-32/)
  t.throws(() => decodeTextFile(utf16le(text), 'latin1'), /NUL bytes, as UTF-16 text without a byte-order mark/)
  t.throws(() => decodeTextFile(utf16le(MARK + text).subarray(0, -1), 'latin1'), /not valid UTF-16/, 'truncated')
  t.throws(() => decodeTextFile(Buffer.from([0xef, 0xbb, 0xbf, 0xfc]), 'latin1'), /not valid UTF-8/)
})
