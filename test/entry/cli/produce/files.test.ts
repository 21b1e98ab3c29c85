import { join } from 'node:path'
import t from 'tap'
import { start } from '../../../tools/controls/setup.ts'
import { runCommand } from '../command.ts'

const PNG = Buffer.from('89504e470d0a1a0a0000000d494844520a', 'hex')
const UTF16 = Buffer.from('\ufeffa\r\n', 'utf16le')

t.test('produce --file writes each file as one record, with all its bytes', async (t) => {
  const { broker } = await start(t, ['pictures'])
  const folder = t.testdir({ png: PNG, text: UTF16, empty: '' })
  const [png, text, empty, missing] = ['png', 'text', 'empty', 'missing'].map((name) => join(folder, name)) as string[]
  const produce = (args: unknown[], input?: Buffer) =>
    runCommand(['produce', 'pictures', '-b', broker.bootstrapServers, ...(args as string[])], input)
  t.match(await produce(['--file', png, missing]), { code: 1, stderr: /missing: there is no such file/ })
  t.match(await produce(['--file', folder]), { code: 1, stderr: /it is a directory/ })
  t.match(await produce(['--file', png, '--json']), { code: 1, stderr: /cannot be combined with --json/ })
  t.match(await produce(['--file']), { code: 1 })
  t.match(await produce(['--file', png, text, '--file', empty, '--key', 'k']), { code: 0, stderr: /^$/ })
  t.strictSame(
    (await broker.messages('pictures')).map(({ key, bytes }) => [key, bytes.value]),
    [PNG, UTF16, Buffer.alloc(0)].map((value) => ['k', value]),
  )
  t.match(await produce([], PNG), { code: 0, stderr: /binary data.*give --file/ })
})
