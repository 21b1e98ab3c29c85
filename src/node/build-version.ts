import { existsSync, readFileSync } from 'node:fs'
import { VERSION } from './version.ts'

/** Returns the version with the commit that the program was built from. Code that runs unbundled has no commit. */
export function buildVersion(): string {
  const stamp = new URL('version.txt', import.meta.url)
  return existsSync(stamp) ? readFileSync(stamp, 'utf8') : VERSION
}
