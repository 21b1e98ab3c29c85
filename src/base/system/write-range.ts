// This file writes a part of a file's dirty pages to the disk with Linux's sync_file_range(2) (ADR 2).
import fs from 'node:fs'
import { getSystemErrorName } from 'node:util'
import { callLibcOnThread, hasLibc, type Signature } from './libc.ts'

/** A sandbox of systemd allows it together with fdatasync, in the group @sync. */
const SYNC_FILE_RANGE: Signature = ['sync_file_range', 'int', 'int', 'long', 'long', 'int']
const WRITE_AND_WAIT = 7
/** ext4, XFS and Btrfs. On others, such as ZFS and overlayfs, the call may return without writing. */
const FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e]
const REFUSALS = ['EPERM', 'EINVAL', 'ENOSYS']

let isRefused = false

export function canWriteRanges(file: string): boolean {
  try {
    return !isRefused && hasLibc() && FILE_SYSTEMS.includes(fs.statfsSync(file).type)
  } catch {
    return false
  }
}

/** Resolves with false if a sandbox does not allow the call. */
export async function writeRange(fd: number, position: number, length: number): Promise<boolean> {
  const { value, errnoCode } = await callLibcOnThread(SYNC_FILE_RANGE, fd, position, length, WRITE_AND_WAIT)
  if (value === 0) return true
  const code = errnoCode > 0 ? getSystemErrorName(-errnoCode) : 'EIO'
  if (!REFUSALS.includes(code)) throw Object.assign(new Error(`sync_file_range: ${code}`), { code })
  isRefused = true
  return false
}
