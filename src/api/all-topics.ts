import { MetadataResponse } from '../../protocol/api/03-metadata.ts'
import { EncodedArray } from '../../protocol/schema/encoded-array.ts'
import { RecentMap } from '../base/bounded.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import { EVERYTHING, type Right } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import type { ResponseTopic as Topic } from './topic-metadata.ts'

/** The number of pairs of a listener and a version whose topics are kept. */
const VIEWS = 4

interface Entry {
  readonly topic: Topic
  readonly bytes: Buffer
}

/** The topics as one listener shows them in one version, while the brokers do not change. */
interface View {
  readonly brokers: MetadataImage['cluster']['brokers']
  readonly entries: WeakMap<TopicImage, Entry>
  /** The list for clients that may see everything. Their responses share its buffer. */
  readonly whole: WeakMap<MetadataImage['topics'], Topic[]>
}

/** Lists all topics for Metadata. It describes and encodes only those that have changed since an earlier request. */
export class AllTopics {
  readonly #views = new RecentMap<string, View>(VIEWS)
  readonly #describe: (topic: TopicImage, context: RequestContext) => Topic

  /** The result of `describe` may depend on the brokers, the listener and the version, but not on the client. */
  constructor(describe: (topic: TopicImage, context: RequestContext) => Topic) {
    this.#describe = describe
  }

  /** The result is shared, and must not be changed. */
  list({ topics, cluster: { brokers } }: MetadataImage, maySee: Right, context: RequestContext): Topic[] {
    const key = `${context.apiVersion} ${context.connection.listener}`
    let view = this.#views.get(key)
    if (view?.brokers !== brokers) {
      view = { brokers, entries: new WeakMap(), whole: new WeakMap() }
      this.#views.set(key, view)
    }
    if (maySee === EVERYTHING && view.whole.has(topics)) return view.whole.get(topics)!
    const visible = [...topics.byName.values()].filter(({ name }) => maySee(name))
    if (visible.length < topics.byName.size) return this.#join(view, visible, context)
    if (!view.whole.has(topics)) view.whole.set(topics, this.#join(view, visible, context))
    return view.whole.get(topics)!
  }

  #join({ entries }: View, topics: readonly TopicImage[], context: RequestContext): Topic[] {
    const list = new EncodedArray<Topic>()
    const encoded = topics.map((image) => {
      const entry = entries.getOrInsertComputed(image, () => this.#entryOf(image, context))
      list.push(entry.topic)
      return entry.bytes
    })
    list.count = list.length
    list.chunks.push(Buffer.concat(encoded))
    return list
  }

  #entryOf(image: TopicImage, context: RequestContext): Entry {
    const topic = this.#describe(image, context)
    return { topic, bytes: MetadataResponse.encodeElements('topics', context.apiVersion, [topic]) }
  }
}
