// The commands that messages advise. The tests named advice.long.test.ts run them.
import { shellWord } from './shell-word.ts'

interface Partition {
  readonly topic: string
  readonly partition: number
}

/** The options with which a command reaches a cluster. Those that are missing keep their defaults. */
export interface Reach {
  readonly servers?: string | undefined
  readonly commandConfig?: string | undefined
}

/** Returns the commands that connect to a cluster, each as a line for a shell. */
export function clusterCommands({ servers, commandConfig }: Reach = {}) {
  const reach = [...(servers ? ['-b', servers] : []), ...(commandConfig ? ['--command-config', commandConfig] : [])]
  const line = (...words: readonly (string | number)[]): string => lineOf([...words, ...reach])
  const reset = (group: string, topic: string, ...target: readonly (string | number)[]): string =>
    line('groups', 'reset-offsets', ...positional('--group', group), ...option('--topic', topic), ...target)
  return {
    abortTransaction: ({ topic, partition }: Partition, startOffset: number) =>
      line(
        'transactions',
        'abort',
        ...option('--topic', topic),
        '--partition',
        partition,
        '--start-offset',
        startOffset,
      ),
    /** @param resourceType such as TRANSACTIONAL_ID */
    allow: (principal: string, operation: string, resourceType: string, name: string) =>
      line(
        ...['acls', 'add', ...option('--allow-principal', principal), '--operation', operation],
        ...(resourceType === 'CLUSTER' ? ['--cluster'] : option(RESOURCE_OPTIONS[resourceType]!, name)),
      ),
    alterTopic: (topic: string, what: 'partitions' | 'replication-factor', count: number) =>
      line('topics', 'alter', ...positional('--topic', topic), `--${what}`, count),
    cancelReassignment: (topic: string) => line('reassign', 'cancel', ...option('--topic', topic)),
    configureTopic: (topic: string, settings: readonly string[]) =>
      line('configs', 'alter', ...ofTopic(topic), ...settings.flatMap((setting) => ['--add-config', setting])),
    createTopic: (topic: string) => line('topics', 'create', ...positional('--topic', topic)),
    drainBroker: (id: number) => line('reassign', 'start', '--drain', id),
    electUnclean: () => line('elect', '--unclean', '--all'),
    findHanging: (topic: string) => line('transactions', 'find-hanging', ...option('--topic', topic)),
    giveUpStored: (topic: string) => line('storage', 'give-up', ...positional('--topic', topic)),
    listQuotas: () => line('quotas', 'list'),
    listTransactions: () => line('transactions', 'list'),
    moveGroupToEnd: (group: string, at: Partition) => reset(group, placeOf(at), '--to-latest', '--execute'),
    moveGroupToStart: (group: string, topic: string) => reset(group, topic, '--to-earliest', '--execute'),
    /** For a command that a node has chosen. */
    ofWords: (words: readonly string[]) => line(...words),
    resumeCleaning: () => line('storage', 'resume-cleaning'),
    scrub: () => line('scrub'),
    setFeature: (feature: string, level: number) => line('features', 'set', `${feature}=${level}`),
    showRecord: (at: Partition, offset: number) =>
      line('consume', ...positional('--topic', placeOf(at)), '--offset', offset, '--max-messages', 1),
    skipRecord: (group: string, at: Partition, offset: number) =>
      reset(group, placeOf(at), '--to-offset', offset + 1, '--execute'),
    /** Without an id, it only lists the topics. */
    purgeStored: (topicId?: string) =>
      line('storage', 'purge', ...(topicId === undefined ? [] : [`--topic-id=${topicId}`])),
    takeOverStore: () => line('storage', 'take-over'),
    terminateTransaction: (transactionalId: string) =>
      line('transactions', 'terminate', ...positional('--transactional-id', transactionalId)),
    unconfigureTopic: (topic: string, keys: readonly string[]) =>
      line('configs', 'alter', ...ofTopic(topic), ...keys.flatMap((key) => ['--delete-config', key])),
    truncate: (at: Partition, offset: number) =>
      line('topics', 'truncate', ...positional('--topic', placeOf(at)), '--to-offset', offset),
  }
}

export type ClusterCommands = ReturnType<typeof clusterCommands>

/** Returns the command that gives up the lost records of a partition in the log directory `dir`, or of all partitions. */
export function acceptLossCommand(dir: string, only?: Partition): string {
  const filter = only ? [...option('--topic', only.topic), '--partition', only.partition] : []
  return lineOf(['storage', 'accept-loss', '--data-dir', dir, ...filter, '--execute'])
}

export const dumpLogCommand = (dir: string): string => lineOf(['dump-log', '--records', dir])

const RESOURCE_OPTIONS: Readonly<Record<string, string>> = {
  TOPIC: '--topic',
  GROUP: '--group',
  TRANSACTIONAL_ID: '--transactional-id',
  USER: '--user-principal',
}

/** A value that begins with a hyphen would count as options. */
const option = (name: string, value: string): string[] => (value.startsWith('-') ? [`${name}=${value}`] : [name, value])

const positional = (name: string, value: string): string[] => (value.startsWith('-') ? option(name, value) : [value])
const ofTopic = (topic: string): string[] => (topic.startsWith('-') ? option('--topic', topic) : ['topic', topic])

const placeOf = ({ topic, partition }: Partition): string => `${topic}:${partition}`

const isPlain = (word: string): boolean => /^(--?[a-z][a-z-]*|[a-z.]+=[\w.-]+)$/.test(word)

const lineOf = (words: readonly (string | number)[]): string =>
  ['odradek', ...words.map(String).map((word) => (isPlain(word) ? word : shellWord(word)))].join(' ')
