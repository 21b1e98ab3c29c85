import { execFileSync } from 'node:child_process'
import t from 'tap'

const MIB = 2 ** 20
const urlOf = (file: string) => JSON.stringify(new URL(`../../../src/${file}.js`, import.meta.url).href)

/** Returns some limits in MiB, from a process that sees this much memory. */
function limitsWith(containerMiB: number, machineMiB: number): number[] {
  const script = `
    import os from 'node:os'
    import { syncBuiltinESMExports } from 'node:module'
    process.constrainedMemory = () => ${containerMiB * MIB}
    os.totalmem = () => ${machineMiB * MIB}
    syncBuiltinESMExports()
    console.log(JSON.stringify([
      (await import(${urlOf('base/budgets/response-memory')})).MAX_RESPONSE_MEMORY,
      (await import(${urlOf('log/shared/tail')})).MAX_TAIL_BYTES,
      (await import(${urlOf('tiered/read/cached-store')})).RECORD_CACHE_BYTES,
    ]))`
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' })
  return JSON.parse(printed).map((bytes: number) => bytes / MIB)
}

t.test('the limits outside the heap shrink with the memory of the container or the machine', async (t) => {
  t.strictSame(limitsWith(0, 16_384), [128, 64, 48], 'no container')
  t.strictSame(limitsWith(2 ** 44, 16_384), [128, 64, 48], 'a container without a limit')
  t.strictSame(limitsWith(1024, 16_384), [64, 32, 24], 'a small container')
  t.strictSame(limitsWith(4096, 1024), [64, 32, 24], 'a small machine')
  t.strictSame(limitsWith(128, 16_384), [8, 4, 12], 'the tiered cache keeps room for its readers')
})
