import { readdirSync } from 'node:fs'

/** Lists all paths below a directory in which a running broker may remove folders meanwhile. */
export function livePaths(dir: string): string[] {
  try {
    return readdirSync(dir, { recursive: true, encoding: 'utf8' })
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT' || path === dir) throw error
    return livePaths(dir)
  }
}
