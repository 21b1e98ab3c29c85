import { CONFIG_OPERATION } from '../../protocol/api/44-incremental-alter-configs.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { CORDONED_LOG_DIRS, itemsOf } from '../metadata/broker-values.ts'
import { problemOfSubscription } from '../metadata/client-metrics.ts'
import { BROKER_LOGGER, RESOURCE, resourceKey } from '../metadata/image.ts'
import { senderOf } from './audit.ts'
import { refusalOfConfigs } from './authorize.ts'
import { alterLoggers } from './broker-loggers.ts'
import type { RequestContext, SplitRequest } from './handler.ts'
import type { Services } from './services.ts'

const { NONE, INVALID_REQUEST, UNKNOWN_SERVER_ERROR } = ErrorCode

/** A resource in an AlterConfigs or IncrementalAlterConfigs request. Only the latter has `configOperation`. */
interface Resource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly {
    readonly name: string
    readonly value: string | null
    readonly configOperation?: number
  }[]
}

interface Request<R extends Resource> {
  readonly resources: R[]
  readonly validateOnly: boolean
}

interface Result {
  errorCode: number
  errorMessage: string | null
  resourceType: number
  resourceName: string
}

interface Response {
  readonly throttleTimeMs: number
  readonly responses: readonly Result[]
}

type Outcome = Pick<Result, 'errorCode' | 'errorMessage'>

/**
 * Decides which resources of a config request are forwarded to the controller. This broker handles the rest itself: it
 * applies changes to its log levels, and rejects invalid resources, such as one that appears twice in the request.
 */
export function checkedByBroker<R extends Resource>(
  services: Services,
  context: RequestContext,
  request: Request<R>,
  apiKey?: typeof API_KEY.INCREMENTAL_ALTER_CONFIGS,
): SplitRequest<Request<R>, Response> {
  const replacesAll = apiKey === undefined
  const times = new Map<string, number>()
  for (const resource of request.resources) times.set(keyOf(resource), (times.get(keyOf(resource)) ?? 0) + 1)
  const outcomes = new Map<R, Outcome>()
  for (const resource of request.resources) {
    const twice = times.get(keyOf(resource))! > 1
    const problem = twice
      ? 'The request contains this resource more than once.'
      : (problemOf(services, resource, replacesAll) ?? problemOfTls(services, context, resource, replacesAll))
    const isLogger = resource.resourceType === BROKER_LOGGER && apiKey === API_KEY.INCREMENTAL_ALTER_CONFIGS
    if (problem !== undefined) outcomes.set(resource, { errorCode: INVALID_REQUEST, errorMessage: problem })
    else if (isLogger) outcomes.set(resource, changeLevels(services, context, resource, request.validateOnly))
    else if (resource.resourceType === BROKER_LOGGER) outcomes.set(resource, withoutConfiguration(resource))
  }
  return split(request, outcomes)
}

/** Decides what a controller answers itself if no broker has checked the request: its log levels, and new cordons. */
export function checkedByController<R extends Resource>(
  services: Services,
  context: RequestContext,
  request: Request<R>,
  apiKey?: typeof API_KEY.INCREMENTAL_ALTER_CONFIGS,
): SplitRequest<Request<R>, Response> {
  const refusalOf = refusalOfConfigs(services, context, 'ALTER_CONFIGS')
  const outcomes = new Map<R, Outcome>()
  for (const resource of request.resources) {
    if (resource.resourceType === BROKER_LOGGER && apiKey === API_KEY.INCREMENTAL_ALTER_CONFIGS) {
      const problem = problemOf(services, resource, false)
      if (problem !== undefined) outcomes.set(resource, { errorCode: INVALID_REQUEST, errorMessage: problem })
      else outcomes.set(resource, changeLevels(services, context, resource, request.validateOnly))
    } else if (addsCordon(services, resource) && refusalOf(resource) === NONE) outcomes.set(resource, UNCHECKED_CORDON)
  }
  return split(request, outcomes)
}

/** Only a broker knows the paths of its directories. Lifting a cordon must also work while that broker is down. */
const UNCHECKED_CORDON: Outcome = {
  errorCode: ErrorCode.INVALID_CONFIG,
  errorMessage: `A controller can only remove directories from ${CORDONED_LOG_DIRS}. To add one, ask its broker.`,
}

function addsCordon(services: Services, { resourceType, resourceName, configs }: Resource): boolean {
  if (resourceType !== RESOURCE.BROKER) return false
  const cordoned = new Set(
    itemsOf(services.image().configs.of(resourceType, resourceName).get(CORDONED_LOG_DIRS) ?? ''),
  )
  return configs.some(
    ({ name, value, configOperation = CONFIG_OPERATION.SET }) =>
      name === CORDONED_LOG_DIRS &&
      (configOperation === CONFIG_OPERATION.SET || configOperation === CONFIG_OPERATION.APPEND) &&
      itemsOf(value ?? '').some((dir) => !cordoned.has(dir)),
  )
}

function split<R extends Resource>(
  request: Request<R>,
  outcomes: ReadonlyMap<R, Outcome>,
): SplitRequest<Request<R>, Response> {
  const resources = request.resources.filter((resource) => !outcomes.has(resource))
  return {
    forController: resources.length > 0 || outcomes.size === 0 ? { ...request, resources } : undefined,
    isUnchanged: outcomes.size === 0,
    mergeResponse: (answer) => ({
      throttleTimeMs: answer?.throttleTimeMs ?? 0,
      responses: merged(request.resources, outcomes, answer?.responses ?? []),
    }),
  }
}

const keyOf = ({ resourceType, resourceName }: Resource): string => resourceKey(resourceType, resourceName)

function merged<R extends Resource>(
  resources: readonly R[],
  outcomes: ReadonlyMap<R, Outcome>,
  answers: readonly Result[],
) {
  const byKey = new Map(answers.map((answer) => [keyOf({ ...answer, configs: [] }), answer]))
  return resources.map((resource): Result => {
    const { resourceType, resourceName } = resource
    const outcome = outcomes.get(resource)
    if (outcome !== undefined) return { ...outcome, resourceType, resourceName }
    return (
      byKey.get(keyOf(resource)) ?? { errorCode: UNKNOWN_SERVER_ERROR, errorMessage: null, resourceType, resourceName }
    )
  })
}

function problemOf(services: Services, resource: Resource, replacesAll: boolean): string | undefined {
  const { resourceType, resourceName, configs } = resource
  if (new Set(configs.map(({ name }) => name)).size < configs.length) return 'The request changes a key more than once.'
  const without = configs.filter(
    ({ configOperation, value }) => configOperation !== CONFIG_OPERATION.DELETE && value === null,
  )
  if (without.length > 0) return `No value for ${without.map(({ name }) => name).join(', ')}.`
  switch (resourceType) {
    case RESOURCE.BROKER:
      return (
        (resourceName === '' ? undefined : problemOfNodeId(services, resourceName)) ??
        services.configs.problemOfBrokerValues(
          services.image(),
          resourceName,
          setBy(resource),
          storedAfter(services, resource, replacesAll),
        )
      )
    case BROKER_LOGGER:
      return problemOfNodeId(services, resourceName)
    case RESOURCE.CLIENT_METRICS:
      return problemOfSubscription(resourceName, setBy(resource))
    case RESOURCE.GROUP:
      return resourceName === '' ? 'The group name is empty.' : undefined
    case RESOURCE.TOPIC:
      return undefined
    default:
      return withoutConfiguration(resource).errorMessage
  }
}

/**
 * Checks the key stores and trust stores named in a config change, and returns an error message if a store is unusable.
 */
function problemOfTls(services: Services, context: RequestContext, resource: Resource, replacesAll: boolean) {
  const { resourceType, resourceName, configs } = resource
  if (resourceType !== RESOURCE.BROKER || resourceName === '') return undefined
  if (!replacesAll && !configs.some(({ name }) => name.includes('ssl.'))) return undefined
  // Skip the check if the client is not authorized, because such a client must not be able to make the broker read key
  // store files. The controller will refuse the request anyway.
  if (refusalOfConfigs(services, context, 'ALTER_CONFIGS')(resource) !== NONE) return undefined
  return services.problemOfTls?.(storedAfter(services, resource, replacesAll))
}

/** Returns the dynamic configs that a resource would have after a change. APPEND and SUBTRACT are left out. */
function storedAfter(services: Services, resource: Resource, replacesAll: boolean): ReadonlyMap<string, string> {
  const { resourceType, resourceName, configs } = resource
  const kept = new Map(replacesAll ? [] : services.image().configs.of(resourceType, resourceName))
  for (const { name, configOperation } of configs) if (configOperation === CONFIG_OPERATION.DELETE) kept.delete(name)
  return new Map([...kept, ...setBy(resource)])
}

const withoutConfiguration = ({ resourceType }: Resource) => ({
  errorCode: INVALID_REQUEST,
  errorMessage: `Resources of type ${resourceType} have no configuration.`,
})

function problemOfNodeId({ nodeId }: Services, name: string): string | undefined {
  if (!/^[+-]?\d+$/.test(name)) return `Expected a broker id, got "${name}".`
  return Number(name) === nodeId ? undefined : `This is broker ${nodeId}; send the request to broker ${name}.`
}

function setBy({ configs }: Resource): ReadonlyMap<string, string> {
  const set = configs.filter(({ configOperation = CONFIG_OPERATION.SET }) => configOperation === CONFIG_OPERATION.SET)
  return new Map(set.map(({ name, value }) => [name, value!]))
}

function changeLevels(services: Services, context: RequestContext, resource: Resource, validateOnly: boolean): Outcome {
  const refusal = refusalOfConfigs(services, context, 'ALTER_CONFIGS')(resource)
  if (refusal !== NONE) return { errorCode: refusal, errorMessage: errorMessage(refusal) }
  const { logger } = services
  const levels = () => resource.configs.map(({ name }) => logger.levels?.has(name) && logger.levels.of(name))
  const before = levels()
  const outcome = alterLoggers(logger.levels, resource.configs, validateOnly)
  for (const [at, value] of levels().entries()) {
    const fields = { logger: resource.configs[at]!.name, was: before[at], value, ...senderOf(context) }
    // A warning still appears when this change has turned the other lines off.
    if (value !== before[at]) logger.warn('set a log level', fields)
  }
  return outcome
}

/** Calls `alter` with the resources that the client is authorized to change. The other resources get an error. */
export async function whereAllowed<R extends Resource>(
  services: Services,
  context: RequestContext,
  request: Request<R>,
  alter: (allowed: Request<R>) => Promise<Response>,
): Promise<{ throttleTimeMs: number; responses: Result[] }> {
  const refusalOf = refusalOfConfigs(services, context, 'ALTER_CONFIGS')
  const resources: R[] = []
  const refused: Result[] = []
  for (const resource of request.resources) {
    const errorCode = refusalOf(resource)
    if (errorCode === NONE) resources.push(resource)
    else refused.push(...refusedConfigs([resource], errorCode, errorMessage(errorCode)).responses)
  }
  const { throttleTimeMs, responses } = await alter({ ...request, resources })
  return { throttleTimeMs, responses: [...responses, ...refused] }
}

/** Builds a response in which every resource has the same error. */
export const refusedConfigs = (resources: readonly Resource[], errorCode: ErrorCode, message: string | null) => ({
  throttleTimeMs: 0,
  responses: resources.map(({ resourceType, resourceName }) => ({
    errorCode,
    errorMessage: errorCode === NONE ? null : message,
    resourceType,
    resourceName,
  })),
})
