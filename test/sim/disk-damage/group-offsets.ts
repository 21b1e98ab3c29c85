import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { ClientProcess } from '../client-process.ts'
import type { CoordinatorChanges } from '../transactions/coordinator-changes.ts'
import { fetchOffset } from '../transactions/record-processor.ts'
import { must } from '../violation.ts'

const GROUPS = 6

/** Commits offsets for several groups, and checks that the coordinator returns the last one of each. */
export class GroupOffsets {
  readonly #process: ClientProcess
  readonly #coordinators: CoordinatorChanges
  readonly #topic: string
  readonly #committed = new Map<string, number>()
  #commits = 0

  constructor(process: ClientProcess, coordinators: CoordinatorChanges, topic: string) {
    this.#process = process
    this.#coordinators = coordinators
    this.#topic = topic
  }

  async commitNext(): Promise<void> {
    const { client } = this.#process
    const groupId = `group-${client.random.below(GROUPS)}`
    if (this.#committed.has(groupId)) await this.#check(groupId)
    const committedOffset = ++this.#commits
    const topics = [{ name: this.#topic, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
    const { errorCode } = await this.#process.askCoordinator('group', groupId, async (address) => {
      const body = { groupId, memberId: '', generationIdOrMemberEpoch: -1, topics }
      return (await client.request(address, API_KEY.OFFSET_COMMIT, body, { version: 9 })).topics[0]!.partitions[0]!
    })
    must(errorCode === ErrorCode.NONE, 'unexpected error for a group', () => `${groupId}: ${errorName(errorCode)}`)
    this.#committed.set(groupId, committedOffset)
  }

  async verify(): Promise<void> {
    for (const groupId of this.#committed.keys()) await this.#check(groupId)
  }

  async #check(groupId: string): Promise<void> {
    const { position } = await fetchOffset(this.#process, this.#coordinators, groupId, {
      topic: this.#topic,
      partition: 0,
    })
    const committed = this.#committed.get(groupId)
    must(
      position === committed,
      'a committed offset of a group is lost',
      () => `${groupId} has ${position}, not ${committed}`,
    )
  }
}
