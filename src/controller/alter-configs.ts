import type { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/api/33-alter-configs.ts'
import {
  CONFIG_OPERATION,
  type IncrementalAlterConfigsRequest,
  type IncrementalAlterConfigsResponse,
} from '../../protocol/api/44-incremental-alter-configs.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { CORDONED_LOG_DIRS, itemsOf } from '../metadata/broker-values.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import { type MetadataImage, RESOURCE, resourceKey } from '../metadata/image.ts'
import { STORE_NOTE } from '../metadata/tiered-topics.ts'
import type { ConfigRules, Decision, DecisionContext } from './ports.ts'
import { Refusal } from './refusal.ts'
import { configRecords, isElrEnabled, MIN_ISR } from './topic-configs.ts'

/** The changes to a resource's configs: the new value for each key, or null to remove the key's override. */
type Changes = Map<string, string | null>

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

/**
 * Handles IncrementalAlterConfigs, which changes individual config keys (KIP-339). Each resource is changed completely
 * or not at all. Brokers reject duplicate keys before forwarding a request. If a duplicate gets here anyway, the last
 * change wins.
 */
export function incrementalAlterConfigs(
  image: MetadataImage,
  request: IncrementalAlterConfigsRequest,
  context: DecisionContext,
): Decision<typeof IncrementalAlterConfigsResponse.Input> {
  return decide(image, request, context, (resource) => {
    const { configs, resourceType } = resource
    const overrides = image.configs.of(resourceType, resource.resourceName)
    const changes: Changes = new Map()
    for (const { name, configOperation, value } of configs) {
      const changed = operate(context.rules, resourceType, overrides, name, configOperation, value)
      if (changed instanceof Refusal) return changed
      // Write a broker config even if its value is unchanged. Setting the same path again is how an operator makes the
      // broker reload a file such as a key store.
      if (resourceType === RESOURCE.BROKER || changed !== (overrides.get(name) ?? null)) changes.set(name, changed)
      else changes.delete(name)
    }
    return changes
  })
}

/**
 * Replaces all config overrides of each resource in the request. An override that the request does not list is removed.
 */
export function alterConfigs(
  image: MetadataImage,
  request: AlterConfigsRequest,
  context: DecisionContext,
): Decision<typeof AlterConfigsResponse.Input> {
  return decide(image, request, context, ({ resourceType, resourceName, configs }) => {
    const overrides = image.configs.of(resourceType, resourceName)
    const wanted = new Map(configs.map(({ name, value }) => [name, value]))
    const changes: Changes = new Map()
    for (const [name, value] of wanted) {
      if (resourceType === RESOURCE.BROKER || value !== (overrides.get(name) ?? null)) changes.set(name, value)
    }
    for (const name of overrides.keys()) if (!wanted.has(name) && !name.startsWith(STORE_NOTE)) changes.set(name, null)
    return changes
  })
}

function decide<R extends Resource>(
  image: MetadataImage,
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  { rules }: DecisionContext,
  changesOf: (resource: R) => Changes | Refusal,
): Decision<{
  throttleTimeMs: number
  responses: (Resource & { errorCode: ErrorCode; errorMessage: string | null })[]
}> {
  const records: MetadataRecord[] = []
  const byKey = Map.groupBy(resources, ({ resourceType, resourceName }) => resourceKey(resourceType, resourceName))
  const responses = [...byKey.values()].map((same) => {
    const resource = same[0]!
    const { resourceType, resourceName } = resource
    const decided = same.length > 1 ? duplicate : (problemOfResource(image, resource) ?? changesOf(resource))
    const problem = decided instanceof Refusal ? decided : problemOfChanges(image, resource, decided, rules)
    if (problem) return { errorCode: problem.code, errorMessage: problem.message, resourceType, resourceName }
    records.push(...configRecords(image, resourceType, resourceName, decided as Changes))
    return { errorCode: ErrorCode.NONE, errorMessage: null, resourceType, resourceName }
  })
  return { records: validateOnly ? [] : records, response: { throttleTimeMs: 0, responses } }
}

const unnamed = new Refusal(ErrorCode.INVALID_REQUEST, 'the resource name is empty')
const duplicate = new Refusal(ErrorCode.INVALID_REQUEST, 'the request names this resource more than once')

function problemOfResource(image: MetadataImage, { resourceType, resourceName }: Resource): Refusal | undefined {
  switch (resourceType) {
    case RESOURCE.TOPIC:
      if (image.topics.byName.has(resourceName)) return undefined
      if (resourceName === '') return unnamed
      return new Refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${resourceName} does not exist`)
    case RESOURCE.BROKER: {
      if (resourceName === '') return undefined
      const id = /^\d+$/.test(resourceName) ? Number(resourceName) : undefined
      if (id === undefined) return new Refusal(ErrorCode.INVALID_REQUEST, `${resourceName} is not a broker id`)
      if (image.cluster.brokers.has(id) || image.cluster.controllers.has(id)) return undefined
      return new Refusal(ErrorCode.BROKER_ID_NOT_REGISTERED, `broker ${id} is not registered`)
    }
    case RESOURCE.GROUP:
    case RESOURCE.CLIENT_METRICS:
      return resourceName === '' ? unnamed : undefined
    default:
      return new Refusal(ErrorCode.INVALID_REQUEST, `resources of type ${resourceType} have no configs`)
  }
}

/** Applies one SET, DELETE, APPEND or SUBTRACT operation, and returns the key's new value, or null if it has none. */
function operate(
  rules: ConfigRules,
  resourceType: number,
  overrides: ReadonlyMap<string, string>,
  name: string,
  operation: number,
  value: string | null,
): string | null | Refusal {
  if (operation === CONFIG_OPERATION.DELETE) return null
  if (operation === CONFIG_OPERATION.SET) return value
  if (operation !== CONFIG_OPERATION.APPEND && operation !== CONFIG_OPERATION.SUBTRACT) {
    return new Refusal(ErrorCode.INVALID_REQUEST, `unknown config operation ${operation}`)
  }
  const append = operation === CONFIG_OPERATION.APPEND
  // Tests of clients match the beginning of this message.
  if (!rules.isList(resourceType, name))
    return new Refusal(
      ErrorCode.INVALID_CONFIG,
      `Can't ${append ? 'APPEND to' : 'SUBTRACT from'} config ${name}, which is not a list`,
    )
  // APPEND and SUBTRACT modify the config's dynamic value or, if there is none, its built-in default. A value in a
  // broker's properties file is ignored, because the controller cannot see that file.
  const before = itemsOf(overrides.get(name) ?? rules.defaultOf(resourceType, name) ?? '')
  const given = new Set(itemsOf(value ?? ''))
  return (append ? [...new Set([...before, ...given])] : before.filter((item) => !given.has(item))).join(',')
}

function problemOfChanges(
  image: MetadataImage,
  { resourceType, resourceName }: Resource,
  changes: Changes,
  rules: ConfigRules,
): Refusal | undefined {
  if (resourceType === RESOURCE.BROKER && changes.has(MIN_ISR) && isElrEnabled(image)) {
    // Eligible leader replicas (ELR, KIP-966) require the same min.insync.replicas on all brokers. So this broker
    // config may be set only as the cluster-wide default (the empty resource name), and that default may not be
    // removed.
    const removed = resourceName === '' && changes.get(MIN_ISR) === null
    if (resourceName !== '' || removed) {
      return new Refusal(
        ErrorCode.INVALID_CONFIG,
        `${MIN_ISR} of brokers can only be set as cluster-wide default while ELR is on`,
      )
    }
  }
  const cordons = resourceType === RESOURCE.BROKER && (changes.get(CORDONED_LOG_DIRS) ?? null) !== null
  // Brokers report their cordoned log directories in heartbeats (KIP-1066), which requires a recent metadata.version.
  if (cordons && image.features.metadataVersion < METADATA_VERSION.CORDONED_DIRS) {
    const needed = `${CORDONED_LOG_DIRS} requires metadata.version ${METADATA_VERSION.CORDONED_DIRS}`
    return new Refusal(ErrorCode.INVALID_CONFIG, needed)
  }
  const set = [...changes].filter((change): change is [string, string] => change[1] !== null)
  // Configs can conflict with each other, so validate the new values together with the existing overrides. For broker
  // configs, checking for conflicts is left to the broker.
  const kept =
    resourceType === RESOURCE.BROKER ? [] : rules.inForce(resourceType, image.configs.of(resourceType, resourceName))
  const overrides = new Map([...kept.filter(([name]) => changes.get(name) !== null), ...set])
  let wrong = set.length === 0 ? undefined : rules.check(resourceType, overrides)
  if (resourceType === RESOURCE.TOPIC) wrong ??= rules.checkTiering(image, resourceName, overrides)
  return wrong === undefined ? undefined : new Refusal(ErrorCode.INVALID_CONFIG, wrong)
}
