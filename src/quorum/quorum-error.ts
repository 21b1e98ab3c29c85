import { ExpectedError } from '../../protocol/expected-error.ts'

/**
 * Thrown if the metadata directory is damaged or does not match the configured quorum. The error message is meant to be
 * shown to users.
 */
export class QuorumError extends ExpectedError {
  override name = 'QuorumError'
}

/** Thrown for a file with the first metadata of a cluster that cannot be read. */
export class DamagedFileError extends QuorumError {
  readonly file: string

  constructor(file: string, details: string, cause: unknown) {
    super(`${file} is damaged ${details}`, { cause })
    this.file = file
  }
}

/** Stops a node whose metadata would be destroyed by following the current leader. */
export class LostHistoryError extends QuorumError {
  override name = 'LostHistoryError'

  constructor({ dir, recoverCommand }: { dir: string; recoverCommand: string }, evidence: string) {
    super(
      `the quorum lacks metadata that this node knows to be committed (${evidence}), probably because other ` +
        `controllers have lost their disks. ${dir} was kept. To keep its metadata, stop the other controllers, move their ` +
        `data directories away, and run "${recoverCommand}". To give it up, move it out of the log directory.`,
    )
  }
}
