import type { Steps } from '../../../../protocol/steps.ts'
import { type Disk, withFile } from '../../../base/disk.ts'

const STEP_BYTES = 1024 * 1024

/** @param path is called in each step, since the log's directory may have been renamed in between */
export function* writeInSteps(disk: Disk, path: () => string, bytes: Buffer): Steps<void> {
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    yield STEP_BYTES
    withFile(disk.open(path(), { create: true }), (file) => {
      if (at === 0) file.truncate(0)
      file.write(at, [bytes.subarray(at, at + STEP_BYTES)])
    })
  }
}
