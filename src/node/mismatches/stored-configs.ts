// Finds the static settings that dynamic configs or existing topics overrule.

import type { Mismatch } from '../../../protocol/observations.ts'
import { GROUP_METADATA_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_STATE_TOPIC } from '../../api/internal-topics.ts'
import type { ConfigTable } from '../../base/config.ts'
import { count } from '../../base/words.ts'
import { MIN_ISR } from '../../controller/topic-configs.ts'
import { CONFIG_SOURCE } from '../../metadata/effective-config.ts'
import { type MetadataImage, RESOURCE, type TopicImage } from '../../metadata/image.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { AWAIT_LOAD } from '../client-hold.ts'
import { brokerConfig, type ResolvedConfig } from '../config/config.ts'
import type { LiveConfig } from '../config/live-config.ts'
import { PROFILE_KEY } from '../config/profiles.ts'

/** The topics that a cluster creates for itself, with the prefix of the keys that apply when it does so. */
const OWN_TOPICS: Readonly<Record<string, string>> = {
  [GROUP_METADATA_TOPIC]: 'offsets.topic',
  [TRANSACTION_STATE_TOPIC]: 'transaction.state.log',
  [SHARE_STATE_TOPIC]: 'share.coordinator.state.topic',
  [REMOTE_METADATA_TOPIC]: 'remote.log.metadata.topic',
  _schemas: '',
}
const MAX_NAMED = 20
const USUAL = { replicas: 3, minIsr: 2 }

export function overruledByDynamic(
  { given, values }: ResolvedConfig,
  live: LiveConfig,
  image: MetadataImage,
): Mismatch[] {
  const id = String(values['node.id'])
  const dynamic = [id, ''].flatMap((name) => [...image.configs.of(RESOURCE.BROKER, name)])
  // Every cluster stores this one key, and describing all configs would slow down every start.
  if (dynamic.every(([name, value]) => name === MIN_ISR && value === (given.get(name) ?? value))) return []
  return live.effective
    .describeBroker(image)
    .flatMap(({ name, synonyms: [first, ...rest], sensitive, value }): Mismatch | [] => {
      const isOwn = first?.source === CONFIG_SOURCE.DYNAMIC_BROKER
      const ofFile = rest.find(({ source }) => source === CONFIG_SOURCE.STATIC_BROKER)
      if (first?.name !== name || !(isOwn || first.source === CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER) || !ofFile)
        return []
      // The stored text may be another spelling of the file's value, or be ignored.
      const ofStart = (brokerConfig as ConfigTable)[name]?.format(values[name as keyof typeof values])
      if (!sensitive && ofFile.name === name && (ofFile.value === first.value || ofStart === value)) return []
      const [stored, wanted] = [first, ofFile].map((one) =>
        one.value === null ? one.name : `${one.name}=${one.value}`,
      )
      // With eligible leader replicas, the cluster's default of this key cannot be deleted.
      const change = name === MIN_ISR && !isOwn ? ['--add-config', wanted!] : ['--delete-config', name]
      return {
        kind: 'setting-overruled',
        isUnsafe: name === MIN_ISR && Number(first.value) < Math.min(values[MIN_ISR], image.cluster.brokers.size),
        summary: `The configuration has ${wanted}, but the cluster stores ${stored} for ${isOwn ? `broker ${id}` : 'all brokers'}, and that applies.`,
        // If the file's value applied again, clients would wait for another load.
        ...(name === AWAIT_LOAD
          ? { advice: 'The load is complete, so remove the key from the configuration.' }
          : {
              advice: 'Change the configuration, or make it apply:',
              command: ['configs', 'alter', 'broker', ...(isOwn ? [id] : []), ...change],
            }),
      }
    })
}

const factorOf = ({ partitions }: TopicImage): number =>
  [...partitions.values()].reduce((least, { replicas }) => Math.min(least, replicas.length), Infinity)

export const overruledByTopics = (config: ResolvedConfig, image: MetadataImage): Mismatch[] => [
  ...ofOwnTopics(config, image),
  ...unreplicatedTopics(config, image),
]

/** In development, `--brokers` sets the default, and a test may well ask for a topic that dies with its broker. */
const defaultReplicas = ({ values }: ResolvedConfig, { cluster }: MetadataImage): number =>
  values[PROFILE_KEY] === 'production' ? Math.min(values['default.replication.factor'], cluster.brokers.size) : 1

function unreplicatedTopics(config: ResolvedConfig, image: MetadataImage): Mismatch[] {
  const wanted = defaultReplicas(config, image)
  if (wanted < 2) return []
  const topics = [...image.topics.byId.values()].filter(
    (one) => !Object.hasOwn(OWN_TOPICS, one.name) && factorOf(one) === 1,
  )
  if (topics.length === 0) return []
  const named = topics
    .map(({ name }) => name)
    .sort()
    .slice(0, MAX_NAMED)
  const more = topics.length > named.length ? ` and ${topics.length - named.length} more` : ''
  const subject = topics.length === 1 ? `The topic ${named[0]} has` : `The topics ${named.join(', ')}${more} have`
  return [
    {
      kind: 'too-few-replicas',
      isUnsafe: true,
      summary: `${subject} 1 replica, and would get ${wanted} today.`,
      advice: 'The loss of one disk loses records. Add replicas:',
      command: ['topics', 'alter', ...named, '--replication-factor', String(wanted)],
    },
  ]
}

const ofOwnTopics = (config: ResolvedConfig, image: MetadataImage): Mismatch[] =>
  Object.entries(OWN_TOPICS).flatMap(([name, prefix]) => {
    const topic = image.topics.byName.get(name)
    if (topic === undefined) return []
    const setting: Setting = (suffix) => {
      const key = `${prefix}.${suffix}`
      const text = config.given.get(key) ?? config.ofRemoteMetadata[key]
      return { key, value: text === undefined ? undefined : Number(text) }
    }
    return [
      ...tooFewReplicas(topic, setting, image, defaultReplicas(config, image)),
      ...otherSettings(topic, setting, image),
    ]
  })

type Setting = (suffix: string) => { readonly key: string; readonly value: number | undefined }

function tooFewReplicas(
  topic: TopicImage,
  setting: Setting,
  { cluster, topics }: MetadataImage,
  ofNewTopics: number,
): Mismatch[] {
  const factor = factorOf(topic)
  const wanted = Math.min(setting('replication.factor').value ?? USUAL.replicas, cluster.brokers.size)
  if (factor >= wanted) return []
  // A cluster that grows raises its internal topics first.
  const isReplicated = (other: TopicImage) => !Object.hasOwn(OWN_TOPICS, other.name) && factorOf(other) > 1
  return [
    {
      kind: 'too-few-replicas',
      isUnsafe: factor === 1 && (ofNewTopics > 1 || [...topics.byId.values()].some(isReplicated)),
      summary: `The internal topic ${topic.name} has ${count(factor, 'replica')}, and would get ${wanted} today.`,
      advice: 'Its clients can stop when one broker does. Add replicas:',
      command: ['topics', 'alter', topic.name, '--replication-factor', String(wanted)],
    },
  ]
}

function* otherSettings(topic: TopicImage, setting: Setting, { configs }: MetadataImage): Generator<Mismatch> {
  const { name, partitions } = topic
  const base = { kind: 'setting-overruled', isUnsafe: false } as const
  const { key, value = partitions.size } = setting('num.partitions')
  if (value !== partitions.size)
    yield {
      ...base,
      summary: `The configuration has ${key}=${value}, but ${name} was created with ${count(partitions.size, 'partition')}.`,
      advice: `That number must not change, so set ${key}=${partitions.size}.`,
    }
  const stored = configs.of(RESOURCE.TOPIC, name)
  const hasGrown = factorOf(topic) >= USUAL.replicas && stored.get(MIN_ISR) === '1'
  const wanted = {
    [MIN_ISR]: setting('min.isr').value ?? (hasGrown ? USUAL.minIsr : undefined),
    'segment.bytes': setting('segment.bytes').value,
  }
  for (const [config, today] of Object.entries(wanted)) {
    if (today === undefined || Number(stored.get(config) ?? today) === today) continue
    if (config === MIN_ISR && today > factorOf(topic)) continue
    yield {
      ...base,
      summary: `The internal topic ${name} has ${config}=${stored.get(config)}, and would get ${today} today.`,
      advice: 'To change it:',
      command: ['configs', 'alter', 'topic', name, '--add-config', `${config}=${today}`],
    }
  }
}
