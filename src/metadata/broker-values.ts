import path from 'node:path'
import { type ConfigKey, type ConfigTable, parseValue } from '../base/config.ts'

/**
 * The config keys that set the size of a thread pool. As in Apache Kafka, one change may at most double or halve such a
 * value.
 */
const THREAD_COUNTS = new Set([
  'background.threads',
  'log.cleaner.threads',
  'num.io.threads',
  'num.network.threads',
  'num.recovery.threads.per.data.dir',
  'num.replica.fetchers',
  'remote.log.manager.copier.thread.pool.size',
  'remote.log.manager.expiration.thread.pool.size',
  'remote.log.manager.follower.thread.pool.size',
  'remote.log.reader.threads',
])

const GROUP_MIN_KEY = /^group\.(consumer|share|streams)\.min\.(.+)$/

/** If a log.local.retention.* config has this value, the corresponding log.retention.* config applies. */
const SAME_AS_RETENTION = -2

export const CORDONED_LOG_DIRS = 'cordoned.log.dirs'

/**
 * The prefix of the config keys that apply to a single listener. Of these, only the TLS keys and the rate of new
 * connections may be changed at runtime. The others are read only at startup.
 */
const LISTENER_PREFIX = 'listener.name.'

/** Prefixes with which a key can be set for one listener, or for one mechanism of a listener. */
const LISTENER_PREFIXES = [/^listener\.name\.[^.]+\./, /^listener\.name\.[^.]+\.[^.]+\./]

interface LockOut {
  readonly keys: readonly string[]
  readonly holds: (values: Readonly<Record<string, unknown>>) => boolean
  readonly message: string
}

const [PER_IP, PER_IP_OVERRIDES] = ['max.connections.per.ip', 'max.connections.per.ip.overrides']

/** The limits of connections with which no client can connect. */
export const LOCK_OUTS: readonly LockOut[] = [
  {
    keys: ['max.connections'],
    holds: (values) => values['max.connections'] === 0,
    message: 'max.connections=0 lets no client connect: give at least 1',
  },
  {
    keys: [PER_IP, PER_IP_OVERRIDES],
    holds: (values) => values[PER_IP] === 0 && itemsOf(String(values[PER_IP_OVERRIDES])).length === 0,
    message: `${PER_IP}=0 lets no client connect: name exceptions in ${PER_IP_OVERRIDES}`,
  },
]

/** Returns the key of the table that a name stands for, which may have the prefix of a listener. */
export const withoutListener = (table: ConfigTable, name: string): string | undefined =>
  LISTENER_PREFIXES.map((prefix) => name.replace(prefix, '')).find((key) => Object.hasOwn(table, key))

/** An unknown key may be the password of a plug-in. */
export const mayBeSecret = (table: ConfigTable, name: string): boolean =>
  table[withoutListener(table, name) ?? '']?.sensitive ?? true

/** Returns the key in `listener.name.<listener>.<key>`, if it is known and may be changed at runtime. */
function dynamicKeyOfListener(table: ConfigTable, name: string): string | undefined {
  const key = /^listener\.name\.[^.]+\.(ssl\..+|max\.connection\.creation\.rate)$/.exec(name)?.[1]
  return key !== undefined && Object.hasOwn(table, key) ? key : undefined
}

/**
 * Validates dynamic broker configs (KIP-226). Returns an error message, or undefined if the values are valid. As in
 * Apache Kafka, unknown keys are accepted, because they may belong to a plug-in.
 *
 * @param current the values that are in effect before the change
 * @param forAll true if the values are set as the cluster-wide default for all brokers
 */
export function problemOfBrokerValues(
  table: ConfigTable,
  current: Readonly<Record<string, unknown>>,
  wanted: ReadonlyMap<string, string>,
  forAll: boolean,
): string | undefined {
  const after = { ...current }
  for (const [name, raw] of wanted) {
    const keyName = dynamicKeyOfListener(table, name) ?? name
    const key = Object.hasOwn(table, keyName) ? table[keyName]! : undefined
    const fixed = whyFixed(name, key)
    if (fixed !== undefined) return `${name} cannot be changed while the broker runs: ${fixed}.`
    if (key === undefined) continue
    if (forAll && key.update === 'per-broker') return `${name} cannot be set for all brokers: set it for one broker id.`
    const parsed = parseValue(table, keyName, raw)
    if (!parsed.ok) return parsed.error
    const problem = problemOfChange(name, parsed.value, current)
    if (problem !== undefined) return `${name}=${raw}: ${problem}`
    after[name] = parsed.value
  }
  return problemOfLocalRetention(after) ?? problemOfGroupBounds(after)
}

/**
 * If a config key cannot be changed at runtime, returns a message that tells the user what to do instead. Otherwise
 * returns undefined.
 */
function whyFixed(name: string, key: ConfigKey | undefined): string | undefined {
  const ofListener = name.startsWith(LISTENER_PREFIX)
  if (key?.needsRestart && name.startsWith('ssl.')) return `set ${LISTENER_PREFIX}<listener>.${name}`
  const isFixed = key === undefined ? ofListener : key.update === 'read-only' || (key.needsRestart && !ofListener)
  return isFixed ? 'set it in the configuration of the broker and restart it' : undefined
}

function problemOfChange(
  name: string,
  wanted: unknown,
  current: Readonly<Record<string, unknown>>,
): string | undefined {
  if (THREAD_COUNTS.has(name)) return problemOfThreadCount(Number(wanted), Number(current[name]))
  return name === CORDONED_LOG_DIRS ? problemOfCordonedDirs(wanted as readonly string[], current) : undefined
}

export function problemOfCordonedDirs(
  cordoned: readonly string[],
  values: Readonly<Record<string, unknown>>,
): string | undefined {
  if (cordoned.includes('*')) return cordoned.length > 1 ? `* must stand alone in ${CORDONED_LOG_DIRS}.` : undefined
  const dirs = (values['log.dirs'] ?? values['log.dir'] ?? []) as readonly string[]
  const known = new Set(dirs.map((dir) => path.resolve(dir)))
  const strange = cordoned.find((dir) => !known.has(path.resolve(dir)))
  return (
    strange && `${strange} is not a log directory of this broker (log.dirs), so ${CORDONED_LOG_DIRS} cannot name it.`
  )
}

function problemOfThreadCount(wanted: number, current: number): string | undefined {
  if (wanted < Math.trunc(current / 2)) return `expected at least half of the current value, which is ${current}.`
  if (wanted > current * 2) return `expected at most twice the current value, which is ${current}.`
  return undefined
}

/** Checks that the default of local retention does not exceed that of total retention. */
export function problemOfLocalRetention(values: Readonly<Record<string, unknown>>): string | undefined {
  const value = (name: string) => Number(values[name])
  const retentionMinutes = values['log.retention.minutes'] ?? value('log.retention.hours') * 60
  const retentionMs = Number(values['log.retention.ms'] ?? Number(retentionMinutes) * 60_000)
  return (
    problemOfLocalLimit('ms', value('log.local.retention.ms'), retentionMs) ??
    problemOfLocalLimit('bytes', value('log.local.retention.bytes'), value('log.retention.bytes'))
  )
}

/**
 * Checks that group settings lie within their configured bounds. For example, group.consumer.session.timeout.ms must
 * not exceed group.consumer.max.session.timeout.ms.
 */
export function problemOfGroupBounds(values: Readonly<Record<string, unknown>>): string | undefined {
  for (const name of Object.keys(values)) {
    const [, kind, rest] = GROUP_MIN_KEY.exec(name) ?? []
    if (kind === undefined) continue
    const [key, mostKey] = [`group.${kind}.${rest}`, `group.${kind}.max.${rest}`]
    const [least, value, most] = [name, key, mostKey].map((each) => Number(values[each]))
    if (least! > most!) return `${name}=${least} is more than ${mostKey}=${most}`
    if (value! < least! || value! > most!) return `${key}=${value} must be from ${least} to ${most}`
  }
  return undefined
}

function problemOfLocalLimit(unit: 'ms' | 'bytes', local: number, whole: number): string | undefined {
  if (local === SAME_AS_RETENTION || whole < 0 || (local >= 0 && local <= whole)) return undefined
  return `log.local.retention.${unit}=${local} is more than log.retention.${unit}, which is ${whole}.`
}

export const itemsOf = (list: string): string[] =>
  list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')
