import fs from 'node:fs'

/** Returns whether this process runs with musl, as on Alpine Linux. Throws on Linux if /proc is not mounted. */
export const usesMusl = (): boolean =>
  process.platform === 'linux' && fs.readFileSync('/proc/self/maps', 'latin1').includes('/ld-musl-')
