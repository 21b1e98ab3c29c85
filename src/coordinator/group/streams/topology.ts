import type { StreamsGroupTopologyValue } from '../../../../protocol/group/streams-group-topology.ts'
import { metadataHash } from '../metadata-hash.ts'
import type { Refusal } from '../modern/refusal.ts'
import type { TopicDirectory } from '../ports.ts'
import { type Layout, layOut } from './layout.ts'
import { inputsOf, namesOf, type Subtopology } from './subtopology.ts'

/** The tasks and internal topics of a topology, given the current topics of the cluster. */
export interface Configured {
  readonly metadataHash: bigint
  readonly layout: Layout | Refusal
}

/** The topology that the first member of a group has sent. */
export class Topology {
  readonly value: StreamsGroupTopologyValue
  /** The subtopologies, by their ids. */
  readonly subtopologies: ReadonlyMap<string, Subtopology>
  /** Maps each input topic to the id of the subtopology that reads it. */
  readonly readers: ReadonlyMap<string, string>
  #configured: (Configured & { readonly revision: number }) | undefined

  constructor(value: StreamsGroupTopologyValue) {
    this.value = value
    this.subtopologies = new Map(value.subtopologies.map((one) => [one.subtopologyId, one]))
    this.readers = new Map(value.subtopologies.flatMap((one) => inputsOf(one).map((name) => [name, one.subtopologyId])))
  }

  get epoch(): number {
    return this.value.epoch
  }

  /** Compares two topologies. The order of their subtopologies does not matter. */
  equals({ epoch, subtopologies }: StreamsGroupTopologyValue): boolean {
    return (
      epoch === this.epoch &&
      subtopologies.length === this.subtopologies.size &&
      subtopologies.every((one) => JSON.stringify(one) === JSON.stringify(this.subtopologies.get(one.subtopologyId)))
    )
  }

  configure(topics: TopicDirectory): Configured {
    const revision = topics.revision()
    const last = this.#configured
    if (last?.revision === revision) return last
    const { subtopologies } = this.value
    const changelogs = subtopologies.flatMap(({ stateChangelogTopics }) => namesOf(stateChangelogTopics))
    const hash = metadataHash(topics, new Set([...this.readers.keys(), ...changelogs]))
    const layout =
      hash === last?.metadataHash ? last.layout : layOut(subtopologies, (name) => topics.partitionCountOf(name))
    this.#configured = { revision, metadataHash: hash, layout }
    return this.#configured
  }
}
