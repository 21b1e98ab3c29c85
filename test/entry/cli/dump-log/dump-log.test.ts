// Needs: own process
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { withoutFileModes } from '../../../platform.ts'
import { temporaryDir } from '../../../temporary-dir.ts'
import { runCommand } from '../command.ts'

const SEGMENT = '00000000000000000000.log'

const batchAt = (baseOffset: number): Buffer => {
  const bytes = buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.from(`value ${baseOffset}`) }] })
  bytes.writeBigInt64BE(BigInt(baseOffset))
  return bytes
}

/** Creates a log of two batches, with an index. */
function createLog(dir: string): void {
  mkdirSync(dir, { recursive: true })
  writeFileSync(join(dir, SEGMENT), Buffer.concat([batchAt(0), batchAt(1)]))
  writeFileSync(join(dir, '00000000000000000000.index'), '')
}

t.test('a damaged file does not keep dump-log from printing the others', async (t) => {
  const home = t.testdir()
  createLog(join(home, 'a-0'))
  createLog(join(home, 'b-0'))
  const damaged = join(home, 'a-0', '00000000000000000002.snapshot')
  writeFileSync(damaged, 'no snapshot')
  const { code, stdout, stderr } = await runCommand(['dump-log', home])
  t.equal(code, 1)
  t.match(stdout, `Dumping ${join(home, 'b-0', SEGMENT)}\n`)
  t.match(stderr, `odradek: ${damaged} is damaged: `)
  const foreign = join(home, 'a-0', 'notes.txt')
  writeFileSync(foreign, '')
  const named = await runCommand(['dump-log', foreign, join(home, 'b-0', SEGMENT)])
  t.match(named.stdout, `Dumping ${join(home, 'b-0', SEGMENT)}\n`)
  t.match(named, { code: 1, stderr: /notes\.txt is not a file of a log/ })
})

t.test('dump-log --records goes on after a batch with unreadable records', async (t) => {
  const home = t.testdir()
  const first = batchAt(0)
  first[61] = 0x7f
  writeFileSync(join(home, SEGMENT), Buffer.concat([first, batchAt(1)]))
  const { code, stdout } = await runCommand(['dump-log', '--records', join(home, SEGMENT)])
  t.equal(code, 0)
  t.match(stdout, /isvalid: false\n\| the other records of this batch cannot be read: .+\nbaseOffset: 1 /)
  t.match(stdout, /payload: value 1\n$/)
})

t.test('dump-log reads files for which it has no write permission', { skip: withoutFileModes }, async (t) => {
  const home = openDir()
  createLog(home)
  chmodSync(join(home, SEGMENT), 0o444)
  const restore = asOtherUser()
  t.teardown(restore)
  const dumped = await runCommand(['dump-log', home])
  const verified = await runCommand(['dump-log', '--verify', home])
  restore()
  t.match(dumped, { code: 0, stderr: '' })
  t.match(verified, { code: 0, stdout: 'Found no problems in 1 log.\n' })
})

t.test(
  'an unreadable directory is reported as one problem, and the other directories are still checked',
  { skip: withoutFileModes },
  async (t) => {
    const home = openDir()
    createLog(join(home, 'a-0'))
    createLog(join(home, 'b-0'))
    chmodSync(join(home, 'a-0'), 0o000)
    const restore = asOtherUser()
    t.teardown(restore)
    const dumped = await runCommand(['dump-log', home])
    const verified = await runCommand(['dump-log', '--verify', home])
    restore()
    chmodSync(join(home, 'a-0'), 0o755)
    t.match(dumped, { code: 1, stdout: /b-0/, stderr: /^odradek: \S+a-0 cannot be read: EACCES.*\n$/ })
    t.match(verified, { code: 1, stdout: /^\S+a-0 cannot be read: EACCES.*\n$/, stderr: 'odradek: Found 1 problem.\n' })
  },
)

/** Returns a directory that every user can reach, which a folder of the clone may not be. */
function openDir(): string {
  const dir = temporaryDir()
  chmodSync(dir, 0o755)
  return dir
}

/** Drops root privileges, since root can read any file. Returns a function that restores the privileges. */
function asOtherUser(): () => void {
  if (process.getuid?.() !== 0) return () => {}
  process.seteuid!(65534)
  return () => process.seteuid!(0)
}

t.test(
  '`odradek dump-log --verify` reports damage to recovery-point-offset-checkpoint, meta.properties, quorum-state and metadata snapshots',
  async (t) => {
    const cases: [file: string, problem: RegExp][] = [
      ['recovery-point-offset-checkpoint', /it is damaged: offset checkpoint/],
      ['meta.properties', /it is damaged: it has neither cluster\.id nor node\.id/],
      ['__cluster_metadata-0/quorum-state', /it is damaged: quorum-state: not JSON/],
      ['__cluster_metadata-0/00000000000000000002-0000000001.checkpoint', /it is damaged: .* position 0/],
    ]
    for (const [file, problem] of cases) {
      const home = t.testdir()
      createLog(join(home, '__cluster_metadata-0'))
      t.match(await runCommand(['dump-log', '--verify', home]), { code: 0 })
      writeFileSync(join(home, file), 'garbage')
      const { code, stdout } = await runCommand(['dump-log', '--verify', home])
      t.equal(code, 1)
      t.match(stdout, `${join(home, file)}: `)
      t.match(stdout, problem)
    }
  },
)

t.test(
  'dump-log --verify reports unexpected files and missing segments, and still checks the remaining files',
  async (t) => {
    const home = t.testdir()
    createLog(home)
    copyFileSync(join(home, SEGMENT), join(home, 'copy.log'))
    writeFileSync(join(home, '00000000000000000007.index'), '')
    const { code, stdout, stderr } = await runCommand(['dump-log', '--verify', home])
    t.equal(code, 1)
    t.match(stdout, /copy\.log: it does not belong to a log/)
    t.match(stdout, /7\.index: its segment 00000000000000000007\.log is missing/)
    t.equal(stderr, 'odradek: Found 2 problems.\n')
  },
)
