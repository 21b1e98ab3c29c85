import { DiskError, isDiskFull, REPLACED } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { BrokerReplacedError } from '../../node/broker/replaced-error.ts'
import { QuorumError } from '../../quorum/quorum-error.ts'

export const NO_ROOM =
  'the disk is full, and no reserve is left: free a few megabytes, start again, and then delete topics or lower their retention'

const REMOVED = 'its data directory, or a file in it, was removed or moved'

/** Logs why `what`, such as `node 2`, cannot go on, and ends the process. */
export function halt(what: string, error: Error, logger: Logger): never {
  const reason = error.message
  const code = error instanceof DiskError ? error.code : undefined
  if (code === 'ELOCKED' || code === REPLACED || error instanceof QuorumError || error instanceof BrokerReplacedError)
    logger.error(`${what} stops: ${reason}`)
  else if (isDiskFull(error)) logger.error(`${what} stops: ${NO_ROOM}`, { reason })
  else if (code === 'ENOENT') logger.error(`${what} stops: ${REMOVED}`, { reason })
  else if (code !== undefined) logger.error(`${what} stops: its disk has failed`, { reason })
  else logger.error(`${what} stops: unexpected error`, { error: error.stack ?? reason })
  process.exit(1)
}
