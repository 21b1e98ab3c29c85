import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import t from 'tap'
import { decodeTextFile } from '../../src/base/text-file.ts'

const MARK = '\ufeff'
const text = 'broker.rack=Überlingen ✓ 🚀\r\nname = "x"\n'
const NOT_TEXT = /not text in UTF-8, or in UTF-16 with a byte-order mark/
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
  await fc.assert(
    fc.property(texts, (value) => {
      const files = [Buffer.from(value), Buffer.from(MARK + value), utf16le(MARK + value)]
      return files.every((file) => decodeTextFile(file, 'latin1') === value)
    }),
  )
})

t.test('text that is neither UTF-8 nor UTF-16 is rejected, unless the file format allows Latin-1', async (t) => {
  const bytes = Buffer.from('rack=Überlingen', 'latin1')
  t.throws(() => decodeTextFile(bytes), NOT_TEXT)
  t.equal(decodeTextFile(bytes, 'latin1'), 'rack=Überlingen')
})

t.test('bytes that are no text in a supported encoding are rejected, also where Latin-1 is allowed', async (t) => {
  const files = {
    'UTF-32': Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0),
    'UTF-16 without a mark': utf16le('a=b'),
    'truncated UTF-16': utf16le(MARK + text).subarray(0, -1),
    'Latin-1 after the mark of UTF-8': Buffer.of(0xef, 0xbb, 0xbf, 0xfc),
    gzip: gzipSync(text),
  }
  for (const [name, bytes] of Object.entries(files)) t.throws(() => decodeTextFile(bytes, 'latin1'), NOT_TEXT, name)
})
