import path from 'node:path'
import { decodeQuorumState, encodeQuorumState, type QuorumState } from '../../protocol/checkpoint/quorum-state.ts'
import { DecodeError } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { type Disk, DiskError } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import { readLimited } from '../base/read-limited.ts'
import { replaceFileAsync } from '../base/replace-file.ts'
import { TaskQueue } from '../base/scheduling/task-queue.ts'
import type { ElectionState } from '../raft/types.ts'

const FILE = 'quorum-state'
const NO_NODE = -1

/**
 * Reads and writes the file quorum-state. The file records this node's vote, so that the node never votes twice in an
 * epoch, even after a restart. Each update goes into a new file, which is synced to disk before it replaces the old
 * file.
 */
export class QuorumStateStore {
  readonly path: string
  readonly #disk: Disk
  /** Content that is waiting to be written to the quorum-state file. */
  #pending: string | undefined
  readonly #writes = new TaskQueue(1)

  /** Creates the store for the file quorum-state in `dir`, which is the directory of the metadata log. */
  constructor(disk: Disk, dir: string) {
    this.#disk = disk
    this.path = fileIn(dir, FILE)
  }

  /**
   * Reads the stored state, or returns undefined if there is no file.
   *
   * @throws DecodeError if the file is invalid or empty
   */
  read(): ElectionState | undefined {
    if (!this.#disk.exists(this.path)) return undefined
    const { leaderEpoch, leaderId, votedId, votedDirectoryId } = this.#decode()
    const votedKey = votedId === NO_NODE ? undefined : { id: votedId, directoryId: votedDirectoryId }
    return { epoch: leaderEpoch, leaderId, votedKey }
  }

  /** Returns the voters that were configured in the last run, or none if the file does not tell. */
  staticVoters(): readonly number[] {
    try {
      return this.#disk.exists(this.path) ? this.#decode().currentVoters : []
    } catch (error) {
      if (!(error instanceof DecodeError || error instanceof DiskError)) throw error
      return []
    }
  }

  #decode(): QuorumState {
    return decodeQuorumState(readLimited(this.#disk, this.path).toString())
  }

  /**
   * Stores the election state in the quorum-state file. With kraft.version 0, the file also lists the voters, and has
   * no `votedDirectoryId` field.
   * @param wait if true, the file is written and synced now. If false, that is put off until `settle()` is called,
   *   and no other node may learn of the state before that has ended.
   */
  write(state: ElectionState, quorum: { kraftVersion: 0 | 1; voterIds: readonly number[] }, wait: boolean): void {
    const { epoch: leaderEpoch, leaderId, votedKey } = state
    const text = encodeQuorumState(
      {
        leaderId,
        leaderEpoch,
        votedId: votedKey?.id ?? NO_NODE,
        votedDirectoryId: votedKey?.directoryId ?? ZERO_UUID,
        currentVoters: quorum.voterIds,
      },
      quorum.kraftVersion,
    )
    this.#pending = wait ? undefined : text
    if (wait) this.#disk.replaceFile(this.path, text, { sync: true })
  }

  get isSettled(): boolean {
    return this.#pending === undefined
  }

  /** Completes a deferred write of the quorum-state file, if one is pending. */
  settle(): Promise<void> {
    return this.#writes.run(() => this.#writePending())
  }

  async #writePending(): Promise<void> {
    const text = this.#pending
    if (text === undefined) return
    await replaceFileAsync(
      this.#disk,
      () => this.path,
      text,
      () => this.#pending === text,
    )
    if (this.#pending !== text) return
    this.#pending = undefined
    await this.#disk.syncDirAsync(path.dirname(this.path))
  }
}
