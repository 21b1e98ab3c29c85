import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { FakeS3 } from '../base/system/object-stores/fake-s3.ts'
import { run as odradek, type Program, startBrokerProcess } from '../node/broker-process.ts'
import { batchAt, makeDump } from '../tools/dump/setup.ts'
import { canUnshare, isUnshared, mountVolume, runUnshared } from './damage/machine.ts'
import { Checks, type Outcome, type SoakRun, say } from './outcome.ts'
import { QUICK_TIERING } from './tiering.ts'

const DISK_MB = 100
const RECORDS = 12_500
const RECORD_BYTES = 20_000
const MAX_DOWNLOADED = 1.5
const SMALL_FETCHES = ['-X', 'max.partition.fetch.bytes=131072', '-X', 'fetch.max.bytes=1048576']

/** Loads a dump that is larger than the disk, reads it back, and counts what the store sends for that. */
export async function tightDiskSoak({ seed }: SoakRun): Promise<Outcome> {
  if (!isUnshared) {
    if (canUnshare('command -v kcat')) return runUnshared(seed, false)
    say('This test needs kcat, and root on Linux.')
    return { passed: 0, failed: 1 }
  }
  const checks = new Checks()
  for (const partitions of [1, 100]) {
    say(`# ${(RECORDS * RECORD_BYTES) / 1e6} MB onto a disk of ${DISK_MB} MB; partitions: ${partitions}`)
    const dir = mkdtempSync(join(tmpdir(), 'odradek-dump-'))
    const s3 = await FakeS3.start()
    let program: Program | undefined
    try {
      const settings = Object.entries({ ...QUICK_TIERING, ...s3.config }).flatMap((pair) => ['-c', pair.join('=')])
      const args = ['-d', mountVolume(DISK_MB), '--load', tieredDump(join(dir, 'made'), partitions), ...settings]
      const broker = await startBrokerProcess({ args })
      program = broker.program
      await readBack(broker.bootstrap, s3, join(dir, 'again'), checks)
    } finally {
      await program?.kill()
      s3.stop()
      rmSync(dir, { recursive: true })
    }
  }
  return checks
}

function tieredDump(dir: string, length: number): string {
  const batches = Array.from({ length: RECORDS / length }, (_, offset) => batchAt([offset], { padding: RECORD_BYTES }))
  const configs = { 'remote.storage.enable': 'true' }
  return makeDump(dir, [{ name: 'cold', configs, partitions: Array.from({ length }, () => batches) }])
}

async function readBack(address: string, s3: FakeS3, out: string, checks: Checks): Promise<void> {
  const readers = {
    'a dump': async () => {
      const { stdout, stderr } = await odradek(['dump', '-b', address, '-o', out])
      return { stderr, records: Number.parseInt(stdout.replaceAll(',', ''), 10) }
    },
    'kcat with small Fetch limits': async () => {
      const args = ['-b', address, '-C', '-t', 'cold', '-e', '-q', '-f', '%k=v%o %S\\n', ...SMALL_FETCHES]
      const { stdout, stderr } = await odradek(args, { command: ['kcat'] })
      return { stderr, records: stdout.match(new RegExp(`^k(\\d+)=v\\1 ${RECORD_BYTES}$`, 'gm'))?.length }
    },
  }
  for (const [name, read] of Object.entries(readers)) {
    s3.sentBytes = 0
    const { records, stderr } = await read()
    const factor = s3.sentBytes / (RECORDS * RECORD_BYTES)
    checks.check(`${name} reads ${records} of ${RECORDS} records`, records === RECORDS, () => stderr)
    checks.check(`the store sends ${factor.toFixed(2)} times their size`, factor <= MAX_DOWNLOADED)
  }
}
