/**
 * The pauses between the retries of a rename or removal, about a second in total. Retries are needed on Windows, where
 * virus scanners and indexers keep a new file open for some milliseconds.
 */
const PAUSES_MS = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512]
const SHARING_CODES = new Set(['EPERM', 'EBUSY', 'EACCES'])

/**
 * Renames or removes a file by calling `action`. On Windows, these operations fail while another program has the file
 * open, so `action` is retried. The pause before each retry blocks the event loop.
 * @param mayWait is called after a failure, and returns whether to pause and retry
 */
export function retryWhileShared(action: () => void, mayWait = () => true, platform = process.platform): void {
  for (const pauseMs of platform === 'win32' ? PAUSES_MS : []) {
    try {
      action()
      return
    } catch (error) {
      if (!SHARING_CODES.has((error as NodeJS.ErrnoException).code ?? '') || !mayWait()) throw error
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs)
  }
  action()
}
