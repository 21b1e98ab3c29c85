// The properties of the Java client that change what a producer stores, or what a consumer reads.
import { ACKS, ACKS_BY_NAME, CODECS } from '../../../tools/client/produce.ts'
import { CommandError } from './command-error.ts'

export type Properties = Readonly<Record<string, string>>

export const isTrue = (text: string | undefined): boolean => text?.trim().toLowerCase() === 'true'

export function integerProperty(properties: Properties, key: string): number | undefined {
  const text = properties[key]?.trim()
  if (text === undefined) return undefined
  if (!/^[+-]?\d+$/.test(text)) throw new CommandError(`Invalid value ${text} for configuration ${key}: Not a number`)
  return Number(text)
}

function choice<T>(values: Readonly<Record<string, T>>, key: string, name: string): T {
  if (Object.hasOwn(values, name.trim())) return values[name.trim()]!
  throw new CommandError(
    `Invalid value ${name} for configuration ${key}: choose one of ${Object.keys(values).join(', ')}.`,
  )
}

const JAVA_CLASS = 'it names a Java class'
const UNSUPPORTED = {
  producer: {
    'interceptor.classes': JAVA_CLASS,
    'partitioner.class': JAVA_CLASS,
    'partitioner.ignore.keys': 'it places each record by its key',
    'transactional.id': 'it writes no transactions',
  },
  consumer: { 'interceptor.classes': JAVA_CLASS, 'group.instance.id': 'it is no static member' },
} as const

/** Throws CommandError for a property that would change the result, and that this client cannot honour. */
function refuseUnsupported(properties: Properties, role: keyof typeof UNSUPPORTED): void {
  for (const [key, reason] of Object.entries(UNSUPPORTED[role])) {
    const value = properties[key]?.trim()
    if (value && !(key === 'partitioner.ignore.keys' && !isTrue(value)))
      throw new CommandError(
        `This ${role} cannot honour ${key}=${value}, since ${reason}. Remove it from the client properties.`,
      )
  }
}

/** Returns the settings of a producer. `acks` and `codec` are from the command line, and overrule the properties. */
export function producerSettings(properties: Properties, acks: string | undefined, codec: string | undefined) {
  refuseUnsupported(properties, 'producer')
  return {
    acks: choice({ ...ACKS_BY_NAME, '-1': ACKS.ALL }, 'acks', acks ?? properties.acks ?? 'all'),
    codec: choice(CODECS, 'compression.type', codec ?? properties['compression.type'] ?? 'none'),
    isIdempotent: isTrue(properties['enable.idempotence'] ?? 'true'),
    maxRequestBytes: integerProperty(properties, 'max.request.size'),
    retryForMs: integerProperty(properties, 'delivery.timeout.ms'),
  }
}

/** Returns the settings of a consumer. `isolationLevel` is from the command line, and overrules the properties. */
export function consumerSettings(properties: Properties, isolationLevel: string | undefined) {
  refuseUnsupported(properties, 'consumer')
  const level = isolationLevel ?? properties['isolation.level'] ?? 'read_uncommitted'
  const reset = properties['auto.offset.reset']?.trim()
  if (reset !== undefined && reset !== 'earliest' && reset !== 'latest')
    throw new CommandError(
      `Odradek does not support auto.offset.reset=${reset} in this tool: choose earliest or latest.`,
    )
  return {
    readCommitted: choice({ read_committed: true, read_uncommitted: false }, 'isolation.level', level),
    commits: isTrue(properties['enable.auto.commit'] ?? 'true'),
    reset,
  }
}
