import { parseTopicSpec, type TopicToCreate } from '../../../node/config/config-sources.ts'
import { CommandError } from '../common/command-error.ts'

export interface Counts {
  readonly partitions: number | undefined
  readonly replicationFactor: number | undefined
}

/**
 * Parses topic arguments such as `orders:3` (partitions) or `orders:3:2` (partitions and replicas). --partitions and
 * --replication-factor supply the counts that an argument omits. Throws CommandError if an argument contradicts one of
 * these options.
 */
export function parseTopics(
  texts: readonly string[],
  options: Counts,
): (Counts & Pick<TopicToCreate, 'name' | 'configs'>)[] {
  return texts.map((text) => {
    const [, partitions, replicationFactor] = text.split(':')
    const topic = parseTopicSpec(text)
    const one = (flag: string, own: string | undefined, value: number, option: number | undefined) => {
      if (!own) return option
      if (option !== undefined && option !== value)
        throw new CommandError(`${text} contradicts --${flag} ${option}: give only one of them.`)
      return value
    }
    return {
      name: topic.name,
      configs: topic.configs,
      partitions: one('partitions', partitions, topic.partitions, options.partitions),
      replicationFactor: one(
        'replication-factor',
        replicationFactor,
        topic.replicationFactor,
        options.replicationFactor,
      ),
    }
  })
}
