import { isDeepStrictEqual } from 'node:util'
import { parseValue } from '../../base/config.ts'
import { topicConfig } from '../../log/topic-config.ts'
import type { TopicToCreate } from '../../node/config/config-sources.ts'
import type { NodeComponents } from '../../node/node-components.ts'

/** Returns, as `key=value`, the configs of a topic to create that are not in effect for the topic that exists. */
export function missingSettings({ live, loader }: NodeComponents, { name, configs }: TopicToCreate): string[] {
  const values: Record<string, unknown> = live.effective.topicValues(topicConfig, loader.image, name)
  return Object.entries(configs).flatMap(([key, text]) => {
    const wanted = parseValue(topicConfig, key, text)
    return wanted.ok && isDeepStrictEqual(wanted.value, values[key]) ? [] : `${key}=${text}`
  })
}
