import type { Stray } from '../../log/dirs/stray-logs.ts'
import type { AssignedReplica } from '../../log/dirs/topic-ids.ts'
import type { Log } from '../../log/log.ts'
import { DIRECTORY } from '../../metadata/directory-id.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/image.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { NodeResources } from '../node-resources.ts'

/** Says where the current metadata places the logs and the `-stray` directories that a broker has found. */
export class Placement {
  readonly #resources: NodeResources
  readonly #nodeId: number

  constructor(resources: NodeResources) {
    this.#resources = resources
    this.#nodeId = resources.live.values['node.id']
  }

  get #topics(): MetadataImage['topics'] {
    return this.#resources.quorum.loader.image.topics
  }

  /** Returns the partition of a log, if this broker is one of its replicas. */
  of({ topic, partition, topicId }: Log): PartitionImage | undefined {
    const known = this.#topics.byName.get(topic)
    const image = known?.id === topicId ? known.partitions.get(partition) : undefined
    return image?.replicas.includes(this.#nodeId) ? image : undefined
  }

  #ofStray({ topicId, partition }: Stray): PartitionImage | undefined {
    return this.#topics.byId.get(topicId)?.partitions.get(partition)
  }

  /** A tiered store describes its segments itself. An unknown topic counts only if deleted ones can be told from it. */
  isMissed(stray: Stray): boolean {
    if (stray.topic === REMOTE_METADATA_TOPIC) return false
    if (this.#ofStray(stray) === undefined) return this.#resources.logs.strays.deletedTopicIds !== undefined
    return this.topicToRestore(stray) !== undefined
  }

  /** In production, a replica that has others copies them: its stray log may be outdated since a reassignment. */
  topicToRestore(stray: Stray): string | undefined {
    const replicas = this.#ofStray(stray)?.replicas ?? []
    const isNeeded = replicas.length === 1 || this.#resources.live.values['odradek.auto.recover.enable']
    return isNeeded && replicas.includes(this.#nodeId) ? this.#topics.byId.get(stray.topicId)!.name : undefined
  }

  byName({ topic, partition }: Log): AssignedReplica | undefined {
    const known = this.#topics.byName.get(topic)
    const replicas = known?.partitions.get(partition)?.replicas
    return replicas?.includes(this.#nodeId) ? { topicId: known!.id, isOnlyReplica: replicas.length === 1 } : undefined
  }

  /** Returns whether the log belongs in the log directory `dirId`. */
  isAssignedDirectory(log: Log, dirId: string | undefined): boolean {
    const { logs, setup } = this.#resources
    const image = this.of(log)
    const home = image?.directories[image.replicas.indexOf(this.#nodeId)]
    if (home === undefined || dirId === undefined) return false
    // Metadata written before KIP-858 has the placeholder MIGRATING instead of a replica's directory id. In that case,
    // assume that the log belongs where it was found. This is safe only when all directories are online, since an
    // offline one could hold another copy.
    const isComplete = logs.dirs.filter(({ isOnline }) => isOnline).length === setup.dataDirs.length
    return home === dirId || (home === DIRECTORY.MIGRATING && isComplete)
  }
}
