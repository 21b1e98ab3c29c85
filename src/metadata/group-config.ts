import {
  boolean,
  type ConfigOf,
  type ConfigTable,
  configTable,
  defaultsFromSynonyms,
  enumeration,
  int,
  list,
  long,
  parseValue,
  string,
} from '../base/config.ts'

const DURATION = /^by_duration:P(?=\d|T\d)(\d+D)?(?:T(?=\d)(\d+H)?(\d+M)?(\d+(?:\.\d+)?S)?)?$/i
const DURATION_UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000]
const KINDS = ['consumer', 'share', 'streams']

/** Marks a config that is accepted and stored, but has no effect. */
const STORED_ONLY = { update: 'cluster-wide', inert: true } as const

/**
 * The config keys that can be set for a single group. A key's `synonyms` field names the broker config that supplies
 * the key's default.
 */
export const groupKeys = configTable({
  'consumer.assignment.interval.ms': int({
    update: 'cluster-wide',
    default: 1000,
    min: 0,
    synonyms: ['group.consumer.assignment.interval.ms'],
    doc: 'Minimum time between two target assignments.',
  }),
  'consumer.assignor.offload.enable': boolean({
    ...STORED_ONLY,
    default: true,
    synonyms: ['group.consumer.assignor.offload.enable'],
    internal: true,
    doc: 'Whether assignments are computed apart from the coordinator.',
  }),
  'consumer.heartbeat.interval.ms': int({
    update: 'cluster-wide',
    default: 5000,
    min: 1,
    synonyms: ['group.consumer.heartbeat.interval.ms'],
    doc: 'Heartbeat interval of the members.',
  }),
  'consumer.session.timeout.ms': int({
    update: 'cluster-wide',
    default: 45000,
    min: 1,
    synonyms: ['group.consumer.session.timeout.ms'],
    doc: 'Milliseconds without a heartbeat after which a member leaves.',
  }),
  'errors.deadletterqueue.copy.record.enable': boolean({
    update: 'cluster-wide',
    default: false,
    doc: 'Whether the dead letter queue gets a copy of the record, not only its offset.',
  }),
  'errors.deadletterqueue.topic.name': string({
    update: 'cluster-wide',
    default: '',
    doc: 'Dead letter queue: topic for records that the share group could not process.',
    validate: (name) => (name.startsWith('__') ? 'the name must not begin with __' : undefined),
  }),
  'share.assignment.interval.ms': int({
    update: 'cluster-wide',
    default: 1000,
    min: 0,
    synonyms: ['group.share.assignment.interval.ms'],
    doc: 'Minimum time between two target assignments.',
  }),
  'share.assignor.offload.enable': boolean({
    ...STORED_ONLY,
    default: true,
    synonyms: ['group.share.assignor.offload.enable'],
    internal: true,
    doc: 'Whether assignments are computed apart from the coordinator.',
  }),
  'share.auto.offset.reset': string({
    update: 'cluster-wide',
    default: 'latest',
    doc: 'Where a new share group starts: earliest, latest, or by_duration:PT1H for an age.',
    validate: (text) =>
      text === 'earliest' || text === 'latest' || DURATION.test(text)
        ? undefined
        : 'expected earliest, latest or by_duration: with a duration such as PT1H30M',
  }),
  'share.delivery.count.limit': int({
    update: 'cluster-wide',
    default: 5,
    min: 2,
    synonyms: ['group.share.delivery.count.limit'],
    doc: 'Maximum number of times that a record is delivered.',
  }),
  'share.heartbeat.interval.ms': int({
    update: 'cluster-wide',
    default: 5000,
    min: 1,
    synonyms: ['group.share.heartbeat.interval.ms'],
    doc: 'Heartbeat interval of the members.',
  }),
  'share.isolation.level': enumeration({
    update: 'cluster-wide',
    default: 'read_uncommitted',
    values: ['read_committed', 'read_uncommitted'],
    doc: 'Whether records of open and aborted transactions are delivered.',
  }),
  'share.partition.max.record.locks': int({
    update: 'cluster-wide',
    default: 2000,
    min: 100,
    synonyms: ['group.share.partition.max.record.locks'],
    doc: 'Maximum number of records of a partition that are acquired at a time.',
  }),
  'share.record.lock.duration.ms': int({
    update: 'cluster-wide',
    default: 30000,
    min: 1000,
    synonyms: ['group.share.record.lock.duration.ms'],
    doc: 'Milliseconds for which a record is acquired for one member.',
  }),
  'share.renew.acknowledge.enable': boolean({
    update: 'cluster-wide',
    default: true,
    doc: 'Whether members may renew their locks.',
  }),
  'share.session.timeout.ms': int({
    update: 'cluster-wide',
    default: 45000,
    min: 1,
    synonyms: ['group.share.session.timeout.ms'],
    doc: 'Milliseconds without a heartbeat after which a member leaves.',
  }),
  'streams.acceptable.recovery.lag': long({
    update: 'cluster-wide',
    default: 10000,
    min: 0,
    synonyms: ['group.streams.acceptable.recovery.lag'],
    internal: true,
    doc: 'Lag in records up to which a task counts as caught up.',
  }),
  'streams.assignment.interval.ms': int({
    update: 'cluster-wide',
    default: 1000,
    min: 0,
    synonyms: ['group.streams.assignment.interval.ms'],
    doc: 'Minimum time between two target assignments.',
  }),
  'streams.assignor.name': string({
    ...STORED_ONLY,
    default: null,
    synonyms: ['group.streams.assignors'],
    doc: 'The assignor, one of group.streams.assignors.',
  }),
  'streams.assignor.offload.enable': boolean({
    ...STORED_ONLY,
    default: true,
    synonyms: ['group.streams.assignor.offload.enable'],
    internal: true,
    doc: 'Whether assignments are computed apart from the coordinator.',
  }),
  'streams.heartbeat.interval.ms': int({
    update: 'cluster-wide',
    default: 5000,
    min: 1,
    synonyms: ['group.streams.heartbeat.interval.ms'],
    doc: 'Heartbeat interval of the members.',
  }),
  'streams.initial.rebalance.delay.ms': int({
    update: 'cluster-wide',
    default: 3000,
    min: 0,
    synonyms: ['group.streams.initial.rebalance.delay.ms'],
    doc: 'Milliseconds that the first members wait for more members.',
  }),
  'streams.num.standby.replicas': int({
    update: 'cluster-wide',
    default: 0,
    min: 0,
    synonyms: ['group.streams.num.standby.replicas'],
    doc: 'Standby replicas of each task.',
  }),
  'streams.num.warmup.replicas': int({
    ...STORED_ONLY,
    default: 2,
    min: 0,
    synonyms: ['group.streams.num.warmup.replicas'],
    internal: true,
    doc: 'Maximum number of warm-up tasks at a time.',
  }),
  'streams.rack.aware.assignment.tags': list({
    update: 'cluster-wide',
    default: [],
    synonyms: ['group.streams.rack.aware.assignment.tags'],
    doc: 'Client tags that each member should have. The assignor does not use them.',
  }),
  'streams.session.timeout.ms': int({
    update: 'cluster-wide',
    default: 45000,
    min: 1,
    synonyms: ['group.streams.session.timeout.ms'],
    doc: 'Milliseconds without a heartbeat after which a member leaves.',
  }),
  'streams.task.offset.interval.ms': int({
    update: 'cluster-wide',
    default: 60000,
    min: 1,
    synonyms: ['group.streams.task.offset.interval.ms'],
    internal: true,
    doc: 'Milliseconds between two reports of a member about the offsets of its tasks.',
  }),
})

type GroupKey = keyof typeof groupKeys

/** The names of the group configs whose value is a number. */
export type GroupSetting = {
  [Name in GroupKey]: ConfigOf<typeof groupKeys>[Name] extends number ? Name : never
}[GroupKey]

export interface GroupConfigs {
  readonly values: ConfigOf<typeof groupKeys>
  /** The keys for which the group has a value of its own. */
  readonly own: ReadonlySet<string>
}

/**
 * Returns the configs of a group. A value that was set for the group is clamped to this broker's minimum and maximum,
 * which may have changed since the value was set.
 */
export function groupConfigsOf(
  overrides: ReadonlyMap<string, string>,
  broker: Readonly<Record<string, unknown>>,
): GroupConfigs {
  const values: Record<string, unknown> = { ...defaultsFromSynonyms(groupKeys, broker) }
  const own = new Set<string>()
  for (const [name, raw] of overrides) {
    const parsed = Object.hasOwn(groupKeys, name) ? parseValue(groupKeys, name, raw) : undefined
    if (!parsed?.ok) continue
    const [least = 0, most = Number.POSITIVE_INFINITY] = boundsOf(name, broker)
    values[name] = typeof parsed.value === 'number' ? Math.min(Math.max(parsed.value, least), most) : parsed.value
    own.add(name)
  }
  return { values: values as GroupConfigs['values'], own }
}

/**
 * Parses a share.auto.offset.reset value such as `by_duration:PT1H`, and returns the duration in ms. Returns undefined
 * for other values.
 */
export function durationMs(text: string): number | undefined {
  const parts = DURATION.exec(text)?.slice(1)
  return parts?.reduce((sum, part, place) => sum + Number.parseFloat(part ?? '0') * DURATION_UNITS_MS[place]!, 0)
}

const TAGS = 'streams.rack.aware.assignment.tags'

/**
 * Returns the minimum and maximum that the broker allows for a group config. Either may be undefined. For example,
 * `consumer.session.timeout.ms` is bounded by `group.consumer.min.session.timeout.ms` and
 * `group.consumer.max.session.timeout.ms`.
 */
function boundsOf(name: string, broker: Readonly<Record<string, unknown>>): (number | undefined)[] {
  const [, kind, key = ''] = /^([a-z]+)\.(?:num\.)?(.+)$/.exec(name) ?? []
  return ['min', 'max'].map((end) => broker[`group.${kind}.${end}.${key}`] as number | undefined)
}

/**
 * Validates the complete set of a group's configs. Returns an error message, or undefined if the configs are valid.
 *
 * @param broker the broker's config values, which supply the defaults and limits for group configs
 */
export function problemOfGroupConfig(
  overrides: ReadonlyMap<string, string>,
  broker: Readonly<Record<string, unknown>>,
): string | undefined {
  const values = new Map<string, unknown>()
  for (const [name, raw] of overrides) {
    if (!Object.hasOwn(groupKeys, name)) return `Unknown group config name: ${name}`
    const parsed = parseValue(groupKeys as ConfigTable, name, raw)
    if (!parsed.ok) return parsed.error
    const problem = problemOfBounds(name, parsed.value, broker)
    if (problem !== undefined) return problem
    if (name === TAGS && raw.trim() !== '' && raw.split(',').length > (parsed.value as readonly string[]).length)
      return `${name}=${raw}: each tag may be named only once`
    values.set(name, parsed.value)
  }
  for (const kind of KINDS) {
    const [sessionMs, heartbeatMs] = ['session.timeout.ms', 'heartbeat.interval.ms'].map((key) =>
      Number(values.get(`${kind}.${key}`) ?? broker[`group.${kind}.${key}`]),
    )
    if (sessionMs! <= heartbeatMs!)
      return `${kind}.session.timeout.ms=${sessionMs} must be more than ${kind}.heartbeat.interval.ms=${heartbeatMs}`
  }
  return undefined
}

function problemOfBounds(name: string, value: unknown, broker: Readonly<Record<string, unknown>>): string | undefined {
  if (name === 'streams.assignor.name') {
    const known = (broker['group.streams.assignors'] ?? ['sticky']) as readonly string[]
    return known.includes(String(value)) ? undefined : `${name}=${value}: expected one of ${known.join(', ')}`
  }
  const [least, most] = boundsOf(name, broker)
  if (typeof value !== 'number') return undefined
  if (least !== undefined && value < least)
    return `${name}=${value}: must be at least ${least} (minimum in the broker configuration)`
  if (most !== undefined && value > most)
    return `${name}=${value}: must be at most ${most} (maximum in the broker configuration)`
  return undefined
}
