import type { Steps } from '../../../../protocol/steps.ts'
import type { Disk } from '../../../base/disk.ts'

const STEP_BYTES = 1024 * 1024

/** @param path is called in each step, since the log's directory may have been renamed in between */
export function* writeInSteps(disk: Disk, path: () => string, bytes: Buffer): Steps<void> {
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    yield STEP_BYTES
    const file = disk.open(path(), { create: true })
    try {
      if (at === 0) file.truncate(0)
      file.write(at, [bytes.subarray(at, at + STEP_BYTES)])
    } finally {
      file.close()
    }
  }
}

export async function syncFile(disk: Disk, path: string): Promise<void> {
  const file = disk.open(path)
  try {
    await file.syncAsync()
  } finally {
    file.close()
  }
}
