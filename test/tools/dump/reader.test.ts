// Needs: own process
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { type DumpContent, encodeManifest } from '../../../src/tools/dump/manifest.ts'
import { Dump } from '../../../src/tools/dump/reader.ts'
import { withoutFileModes } from '../../platform.ts'
import { batchAt, groupAt, makeDump, pathsOf } from './setup.ts'

const SEGMENT = join('orders-0', '00000000000000000007.log')

t.test('a directory written by odradek dump is verified when it is opened', async (t) => {
  const path = pathsOf(t)
  const whole = makeDump(path('whole'), [{ name: 'orders', partitions: [[batchAt([7, 9]), batchAt([12])]] }])
  const { crc32c: _, format: __, ...content } = (await Dump.open(whole)).manifest
  const bytes = readFileSync(join(whole, SEGMENT))
  const text = readFileSync(join(whole, 'manifest.json'), 'utf8')
  let copies = 0
  const changed = (file: string, change: string | Buffer | ((file: string) => void)) => {
    const dir = path(`copy-${copies++}`)
    cpSync(whole, dir, { recursive: true })
    if (typeof change === 'function') change(join(dir, file))
    else writeFileSync(join(dir, file), change)
    return dir
  }
  const withManifest = (change: object) =>
    changed('manifest.json', encodeManifest({ ...content, ...change } as DumpContent))
  const withTopic = (change: object) => withManifest({ topics: [{ ...content.topics[0], ...change }] })

  t.test('a segment file in which any byte has changed is refused with an error that names the file', async (t) => {
    const dir = changed(SEGMENT, bytes)
    const accepted: number[] = []
    for (let at = 0; at < bytes.length; at++) {
      writeFileSync(join(dir, SEGMENT), Buffer.from(bytes).fill(bytes[at]! ^ 0x10, at, at + 1))
      const message = await Dump.open(dir).then(String, (error: Error) => error.message)
      if (!message.startsWith(`${join(dir, SEGMENT)} cannot be loaded`)) accepted.push(at)
    }
    t.same(accepted, [])
  })

  t.test('a truncated or missing segment file is refused with an error that names the file', async (t) => {
    await t.rejects(
      Dump.open(changed(SEGMENT, (file) => truncateSync(file, 80))),
      /07\.log cannot be loaded: it has 80 bytes/,
    )
    await t.rejects(Dump.open(changed(SEGMENT, rmSync)), /07\.log cannot be loaded: the file is missing.*\.gitignore/)
  })

  t.test(
    'a dump without a manifest is refused as incomplete, and a path that is not a dump directory is refused with the reason',
    async (t) => {
      await t.rejects(Dump.open(changed('manifest.json', rmSync)), /manifest\.json is missing: .* was interrupted/)
      await t.rejects(Dump.open(path('none')), /none does not exist/)
      await t.rejects(Dump.open(join(whole, 'manifest.json')), /is a file: name the directory/)
    },
  )

  t.test('a manifest is refused if it is truncated, has been modified or has a newer format', async (t) => {
    const open = (manifest: string) => Dump.open(changed('manifest.json', manifest))
    await t.rejects(open(text.slice(0, 100)), /manifest\.json cannot be loaded: .*JSON/)
    await t.rejects(open(text.replace('"startOffset": 7', '"startOffset": 8')), /manifest\.json .* checksum is wrong/)
    await t.rejects(open(text.replace('"format": 1', '"format": 2')), /has format 2, .* use a newer Odradek/)
    await t.rejects(open('[]'), /is not the manifest of a dump/)
  })

  t.test('a manifest that an editor has saved with other line ends, indentation or encoding is accepted', async (t) => {
    const reordered = JSON.stringify(Object.fromEntries(Object.entries(JSON.parse(text)).reverse()))
    const saved = [text.replaceAll('\n', '\r\n'), `\ufeff${text}`, Buffer.from(`\ufeff${text}`, 'utf16le'), reordered]
    for (const manifest of saved)
      t.same((await Dump.open(changed('manifest.json', manifest))).manifest, JSON.parse(text))
  })

  t.test(
    'a topic name or segment offset in the manifest cannot form a path outside the dump directory, even if the checksum of the manifest is correct',
    async (t) => {
      for (const name of ['../whole/orders', '..', '/orders', 'a\\..\\b', ''])
        await t.rejects(Dump.open(withTopic({ name })), /is not a valid topic name/)
      const partitions = [{ startOffset: 7, endOffset: 13, segments: [{ baseOffset: '../x', bytes: 1, crc32c: '' }] }]
      await t.rejects(
        Dump.open(withTopic({ partitions })),
        /topics\[0\]\.partitions\[0\]\.segments\[0\]\.baseOffset is/,
      )
    },
  )

  t.test(
    'a symbolic link cannot make the reader open a file outside the dump directory',
    { skip: withoutFileModes },
    async (t) => {
      const dir = changed(SEGMENT, rmSync)
      symlinkSync(join(whole, SEGMENT), join(dir, SEGMENT))
      await t.rejects(Dump.open(dir), /07\.log cannot be loaded: a symbolic link leads out/)
    },
  )

  t.test('a manifest with a correct checksum is refused if it contradicts itself or its files', async (t) => {
    const [partition] = content.topics[0]!.partitions
    const withRange = (change: object) => Dump.open(withTopic({ partitions: [{ ...partition, ...change }] }))
    await t.rejects(withRange({ endOffset: 20 }), /do not end at offset 20/)
    await t.rejects(withRange({ endOffset: 12 }), /offsets 12 to 12 is out of place/)
    await t.rejects(withRange({ segments: [...partition!.segments, ...partition!.segments] }), /7 to 9 is out of place/)
    await t.rejects(Dump.open(withTopic({ name: '__consumer_offsets' })), /has the internal topic/)
    await t.rejects(
      Dump.open(withManifest({ groups: [groupAt('g', 'orders', 1, 1)] })),
      /orders-1, which the dump lacks/,
    )
  })

  t.test('a damaged dump is refused before anything is written to the data directory', async (t) => {
    const load = changed(SEGMENT, (file) => truncateSync(file, 80))
    await t.rejects(startBroker({ load, dataDir: path('data') }), { name: 'ConfigError', message: /07\.log/ })
    t.notOk(existsSync(path('data')))
  })
})

t.test(
  'the dump reader returns a batch whole even if the batch exceeds the read buffer, and the dump writer starts a new segment file after an offset gap above 2^31',
  async (t) => {
    const batches = [batchAt([0]), batchAt([1], { padding: 3_000_000 }), batchAt([2 ** 32])]
    const dump = await Dump.open(makeDump(pathsOf(t)('dump'), [{ name: 'a', partitions: [batches] }]))
    const [topic] = dump.manifest.topics
    const read: Buffer[] = []
    for await (const chunk of dump.batches(topic!, 0)) read.push(...chunk.map(({ bytes }) => bytes))
    t.ok(Buffer.concat(read).equals(Buffer.concat(batches.map(({ bytes }) => bytes))))
    t.match(topic!.partitions[0]!.segments, [{ baseOffset: 0 }, { baseOffset: 2 ** 32 }])
  },
)

t.test(
  'a dump that the user may not read is refused with the name of its owner',
  { skip: withoutFileModes },
  async (t) => {
    const parent = mkdtempSync(join(tmpdir(), 'odradek-dump-'))
    t.teardown(() => rmSync(parent, { recursive: true }))
    const dir = makeDump(join(parent, 'dump'), [{ name: 'orders', partitions: [[batchAt([7])]] }])
    const paths = [parent, dir, join(dir, 'manifest.json'), join(dir, 'orders-0'), join(dir, SEGMENT)]
    const owner = process.geteuid!()
    for (const path of paths.toReversed()) chmodSync(path, 0)
    for (const path of paths) {
      // File modes do not apply to root.
      process.seteuid!(owner || 65_534)
      const message = await Dump.open(dir).then(String, (error: Error) => error.message)
      process.seteuid!(owner)
      t.match(message, 'permission is denied')
      t.match(message, `The owner of ${path} is uid ${owner}`)
      chmodSync(path, 0o755)
    }
  },
)
