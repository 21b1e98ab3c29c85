// Reads the file of --topics: the option `topics` of the library, as JSON or YAML. It is loaded only for that flag.
import { dirname, resolve } from 'node:path'
import { parseDocument, visit } from 'yaml'
import { isObject } from '../../base/json/value.ts'
import { MissingFile, readUserText } from '../../base/system/user-file.ts'
import { ConfigError, type TopicToCreate } from '../../node/config/config-sources.ts'
import type { TopicOptions } from '../library/option-types.ts'
import { checkTopicOptions, listedTopic, topicToCreate } from '../library/topics-option.ts'

const MAX_BYTES = 4 * 1024 * 1024
const EXAMPLE = `A file of topics looks like this:
  - name: orders
    partitions: 3
    config:
      retention.ms: 60000`

/** @param given the path of the file, or its JSON. @throws ConfigError that names the file */
export function readTopicsFile(given: string): TopicToCreate[] {
  const file = /^\s*(?:\{|\[\s*[{"\]])/.test(given) ? undefined : given
  try {
    return topicsOf(parse(file === undefined ? given : read(file)), dirname(file ?? '.'))
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause
    throw new ConfigError(`--topics${file === undefined ? '' : ` ${file}`}: ${cause.message}`, { cause })
  }
}

const wrongShape = (problem: string) => new ConfigError(`${problem}\n${EXAMPLE}`)

function topicsOf(content: unknown, folder: string): TopicToCreate[] {
  const topicOf = (name: string, entry: unknown): TopicToCreate => {
    if (Array.isArray(entry)) throw wrongShape(`${name} has a list in place of the options of a topic`)
    const options = optionsOf(name, entry, folder)
    try {
      if ('name' in options) throw new ConfigError(`topic ${name} has no option name`)
      checkTopicOptions(name, options)
    } catch (error) {
      throw wrongShape((error as Error).message)
    }
    return topicToCreate(name, options)
  }
  const isWrapped = isObject(content) && Object.keys(content).length === 1 && Array.isArray(content.topics)
  const topics = isWrapped ? content.topics : content
  if (isObject(topics)) return Object.entries(topics).map(([name, entry]) => topicOf(name, entry))
  if (!Array.isArray(topics)) throw wrongShape('expected the names of topics with their options')
  return topics.map((item, at) => {
    if (typeof item === 'string') return listedTopic(item)
    if (!isObject(item) || typeof item.name !== 'string') throw wrongShape(`item ${at + 1} of the list has no name`)
    const { name, ...options } = item
    return topicOf(name, options)
  })
}

function read(file: string): string {
  try {
    return readUserText(file, { maxBytes: MAX_BYTES })
  } catch (cause) {
    const hint = cause instanceof MissingFile ? '; for a single topic, write --topic' : ''
    throw new ConfigError((cause as Error).message + hint, { cause })
  }
}

/** YAML includes JSON. Numbers and booleans keep their spelling: a topic may be named 007, and a long has 19 digits. */
function parse(text: string): unknown {
  const document = parseDocument(text.replace(/\r\n?/g, '\n'), { merge: true })
  const [problem] = [...document.errors, ...document.warnings]
  if (problem) throw new ConfigError(problem.message.replace(/:?\n[\s\S]*|; please use .*/g, '') + hintFor(text))
  visit(document, {
    Scalar(place, node) {
      const isName = place === 'key' && node.value === null
      if (isName || ['number', 'boolean'].includes(typeof node.value)) node.value = node.source
    },
    Map(_, { items }) {
      const names = items.map(({ key }) => (key as { source?: string } | null)?.source)
      const twice =
        new Set(names).size < names.length && names.find((name, at) => name !== '<<' && names.indexOf(name) < at)
      if (twice) throw new ConfigError(`it has the key ${twice} twice`)
    },
  })
  try {
    return document.toJS()
  } catch (cause) {
    throw new ConfigError((cause as Error).message, { cause })
  }
}

/** Names the causes that the parser describes only by their effects. */
function hintFor(text: string): string {
  if (text.includes('\u00a0')) return '; the file has a no-break space (U+00A0)'
  return /^\s*(?:\/[/*]|```)/m.test(text)
    ? '; remove the lines that begin with // or ```, since a comment begins with #'
    : ''
}

function optionsOf(name: string, entry: unknown, folder: string): TopicOptions {
  const refuse = (problem: string) => new ConfigError(`topic ${name}: ${problem}`)
  const whole = (option: string, given: unknown) => {
    if (given === undefined) return {}
    if (typeof given === 'string' && /^(?:-1|\d{1,9})$/.test(given.trim())) return { [option]: Number(given) }
    throw refuse(`${option} must be a whole number, got ${JSON.stringify(given)}`)
  }
  if (entry === null) return {}
  if (!isObject(entry)) return whole('partitions', entry)
  const { partitions, replicationFactor, config, seed, ...unknown } = entry
  if (!isObject(config ?? {})) throw refuse('config must map keys to values, as in {"retention.ms":60000}')
  if (seed !== undefined && typeof seed !== 'string') throw refuse('seed must be the path of a file of records')
  return {
    ...unknown,
    ...whole('partitions', partitions),
    ...whole('replicationFactor', replicationFactor),
    ...(isObject(config) && { config: config as Record<string, string> }),
    ...(seed !== undefined && { seed: resolve(folder, seed) }),
  }
}
