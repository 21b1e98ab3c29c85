import { API_TABLE } from '../../../protocol/api/index.ts'
import type { Type } from '../../../protocol/schema/types.ts'
import type { Named } from '../../base/topic-name.ts'
import { MODULUS } from './active-fault.ts'
import type { FaultOptions } from './fault.ts'
import type { Effect } from './faults.ts'
import { PARTITION_LISTS, TOPIC_KEYS } from './split-request.ts'

const OPTIONS = ['topic', 'partition', 'clientId', 'times', 'probability', 'seed', 'handled']

/** Throws for options that do not exist, and for options with which the fault could never match a request. */
export function checkFaultOptions(api: string, effect: Effect, options: Named<FaultOptions>): void {
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name))
  if (unknown !== undefined)
    throw new TypeError(`a fault has no option ${unknown}; the options are ${OPTIONS.join(', ')}`)
  checkNumbers(options)
  for (const name of ['topic', 'clientId'] as const)
    if (typeof (options[name] ?? '') !== 'string') throw new TypeError(`${name} must be a string, got ${options[name]}`)
  const { topic, partition } = options
  if (topic === undefined) {
    if (partition !== undefined) throw new TypeError('a fault for a partition needs its topic')
    return
  }
  const fields = fieldsOfTopics(api)
  if (fields === undefined)
    throw new TypeError(`${api} requests name no topic, so none would hit this fault: leave out the option topic`)
  // A Metadata request names no partitions, but its response does. A test may therefore inject an error code for one
  // partition of a Metadata response.
  const hasPartitions =
    fields.some((name) => PARTITION_LISTS.includes(name)) || (api === 'Metadata' && effect.kind === 'error')
  if (partition !== undefined && !hasPartitions)
    throw new TypeError(
      `${api} requests name no partition, so none would hit this fault: leave out the option partition`,
    )
}

function checkNumbers({ times = 1, probability = 1, partition = 0, seed = 1 }: FaultOptions): void {
  if (!(Number.isInteger(times) && times > 0)) throw new RangeError(`times must be at least 1, got ${times}`)
  if (!(probability >= 0 && probability <= 1)) throw new RangeError(`probability must be 0 to 1, got ${probability}`)
  if (!(Number.isInteger(partition) && partition >= 0))
    throw new RangeError(`partition must be a whole number, got ${partition}`)
  if (!(Number.isInteger(seed) && seed > 0 && seed < MODULUS))
    throw new RangeError(`seed must be from 1 to ${MODULUS - 1}, got ${seed}`)
}

/** Returns the names of the per-topic fields in an API's request, or undefined if the request has no topic list. */
function fieldsOfTopics(api: string): string[] | undefined {
  const { fields } = API_TABLE.find(({ name }) => name === api)!.request.struct
  return fields
    .filter(([name]) => /topic/i.test(name))
    .map(([, { type }]) => fieldsOfItems(type))
    .find((names) => names.some((name) => TOPIC_KEYS.includes(name)))
}

const fieldsOfItems = (type: Type): string[] =>
  type.kind === 'array' && type.element.kind === 'struct' ? type.element.fields.map(([name]) => name) : []
