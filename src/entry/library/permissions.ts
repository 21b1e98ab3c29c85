import { tmpdir } from 'node:os'
import { ConfigError } from '../../node/config/config-sources.ts'
import type { CommonOptions } from './common.ts'

/** Refuses a start that would fail halfway under `node --permission`, and names all that is missing. */
export function checkPermissions({ dataDir, config = {}, console: hasConsole = false }: CommonOptions): void {
  const permission: Partial<typeof process.permission> | undefined = process.permission
  if (permission?.has === undefined) return
  if ((dataDir ?? config['log.dirs'] ?? config['log.dir']) !== undefined)
    throw new ConfigError(
      'node --permission disables fdatasync, without which a data directory is not safe: leave out dataDir, or run without --permission',
    )
  // An audit reports what is not allowed, and denies only fdatasync.
  if (/--permission-audit\b/.test([...process.execArgv, process.env.NODE_OPTIONS].join(' '))) return
  const missing = [
    permission.has('net') || '--allow-net',
    ...['read', 'write'].map((use) => permission.has!(`fs.${use}`, tmpdir()) || `--allow-fs-${use}=${tmpdir()}`),
    hasConsole === false || permission.has('worker') || '--allow-worker',
  ].filter((flag) => flag !== true)
  if (missing.length > 0) throw new ConfigError(`under node --permission, this broker also needs ${missing.join(' ')}`)
}
