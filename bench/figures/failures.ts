import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { ROOT } from '../../test/node/broker-process.ts'
import { type Cost, costIn } from '../../test/soak/damage/table.ts'

/** Runs a case of `npm run soak -- damage`. @throws Error if the case fails or is skipped */
export async function costOf(name: string, ...flags: string[]): Promise<Cost> {
  const args = [join(ROOT, 'test/soak/main.ts'), 'damage', name, '--layout', 'combined', ...flags]
  const soak = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(soak, 'close')
  let cost: Cost | undefined
  for await (const line of createInterface({ input: soak.stdout })) {
    process.stderr.write(`${line}\n`)
    cost ??= costIn(line, name)
  }
  const [code] = await ended
  if (code !== 0 || cost === undefined) throw new Error(`soak damage ${[name, ...flags].join(' ')} has not passed`)
  return cost
}
