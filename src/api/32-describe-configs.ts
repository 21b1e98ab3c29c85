/**
 * DescribeConfigs: v0-4
 *
 * Behavior:
 * - Requires DESCRIBE_CONFIGS on each topic or group, or on the cluster for other resources.
 * - Returns configuration keys, each with its value and the source of that value. The resource may be a topic, a group,
 *   a client metrics subscription, this broker or this broker's loggers. The broker name '' selects the defaults of all
 *   brokers. Null or an empty list of keys means all keys. A request that names another broker gets INVALID_REQUEST.
 * - Unlike Apache Kafka, this broker also answers the requests in extensions/requests.ts, which travel as special
 *   keys of a broker. Some of them change data, and also require ALTER on the cluster.
 *
 * Version notes:
 * - v0 has only a flag for default values. v1 adds the source and synonyms (KIP-226). v3 adds the type and
 *   documentation (KIP-569). Apache Kafka 4 serves v1 and later.
 */

import { DescribeConfigsRequest, DescribeConfigsResponse } from '../../protocol/api/32-describe-configs.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { CONFIG_SOURCE, type ConfigEntry } from '../metadata/effective-config.ts'
import { BROKER_LOGGER, RESOURCE } from '../metadata/image.ts'
import { refusalOfConfigs } from './authorize.ts'
import { describeLoggers } from './broker-loggers.ts'
import { serveExtension } from './extensions/serve.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { isLegalTopicName } from './topics.ts'

type Resource = DescribeConfigsRequest['resources'][number]

export const describeConfigs = (services: Services) =>
  handlerFor(DescribeConfigsRequest, DescribeConfigsResponse, {
    versions: [0, 4],
    requiredClusterAccess: 'per resource',
    listeners: ['broker', 'controller'],

    handle(request, context) {
      const respond = (all: readonly Found[]) => ({
        throttleTimeMs: 0,
        results: request.resources.map(({ resourceType, resourceName, configurationKeys }, index) => {
          const { errorCode, entries, message } = all[index]!
          const wanted = configurationKeys?.length ? new Set(configurationKeys) : undefined
          const chosen = entries.filter(({ name }) => wanted?.has(name) ?? true)
          const configs = chosen.map((entry) => show(entry, request, context.apiVersion))
          return { errorCode, errorMessage: message, resourceType, resourceName, configs }
        }),
      })
      const refusalOf = refusalOfConfigs(services, context, 'DESCRIBE_CONFIGS')
      const isAlone = request.resources.length === 1
      const all = request.resources.map((resource) => {
        const refusal = refusalOf(resource)
        return refusal === ErrorCode.NONE ? find(services, resource, context, isAlone) : refused(refusal)
      })
      return all.every(isFound) ? respond(all) : Promise.all(all).then(respond)
    },

    refuse: (request, errorCode) => ({
      throttleTimeMs: 0,
      results: request.resources.map(({ resourceType, resourceName }) => ({
        errorCode,
        errorMessage: errorMessage(errorCode),
        resourceType,
        resourceName,
        configs: [],
      })),
    }),
  })

interface Found {
  errorCode: ErrorCode
  message: string | null
  entries: ConfigEntry[]
}

const isFound = (result: Found | Promise<Found>): result is Found => !(result instanceof Promise)

const found = (entries: ConfigEntry[]): Found => ({ errorCode: ErrorCode.NONE, message: '', entries })

const refused = (errorCode: ErrorCode, message = errorMessage(errorCode)): Found => ({
  errorCode,
  message,
  entries: [],
})

const anotherBroker = (nodeId: number, name: string): Found =>
  refused(ErrorCode.INVALID_REQUEST, `This is broker ${nodeId}; send the request to broker "${name}".`)

function find(
  services: Services,
  resource: Resource,
  context: RequestContext,
  isAlone: boolean,
): Found | Promise<Found> {
  const { configs, image, logger, nodeId } = services
  const { resourceType, resourceName, configurationKeys } = resource
  switch (resourceType) {
    case RESOURCE.TOPIC:
      if (!isLegalTopicName(resourceName)) {
        return refused(ErrorCode.INVALID_TOPIC_EXCEPTION, `Invalid topic name "${resourceName}".`)
      }
      if (!image().topics.byName.has(resourceName)) {
        return refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      }
      return found(configs.describeTopic(image(), resourceName))
    case RESOURCE.BROKER: {
      if (resourceName === '') return found(configs.describeBrokerDefaults(image()))
      if (resourceName !== String(nodeId)) return anotherBroker(nodeId, resourceName)
      const entries = serveExtension(services, configurationKeys, context, isAlone) ?? configs.describeBroker(image())
      if ('malformed' in entries) return refused(ErrorCode.INVALID_REQUEST, entries.malformed)
      return entries instanceof Promise ? entries.then(found) : found(entries)
    }
    case BROKER_LOGGER:
      if (resourceName === String(nodeId)) return found(describeLoggers(logger.levels))
      return anotherBroker(nodeId, resourceName)
    case RESOURCE.GROUP:
      if (resourceName === '') return refused(ErrorCode.INVALID_REQUEST, 'The group name is empty.')
      return found(configs.describeGroup(image(), resourceName))
    case RESOURCE.CLIENT_METRICS:
      if (resourceName === '')
        return refused(ErrorCode.INVALID_REQUEST, 'The name of the client metrics subscription is empty.')
      return found(configs.describeClientMetrics(image(), resourceName))
    default:
      return refused(ErrorCode.INVALID_REQUEST, `Resources of type ${resourceType} have no configuration.`)
  }
}

function show(entry: ConfigEntry, request: DescribeConfigsRequest, apiVersion: number) {
  return {
    name: entry.name,
    value: entry.value,
    readOnly: entry.readOnly,
    // The field `isDefault` exists only in v0 of the response.
    isDefault: apiVersion === 0 && entry.source === CONFIG_SOURCE.DEFAULT,
    configSource: entry.source,
    isSensitive: entry.sensitive,
    synonyms: request.includeSynonyms ? entry.synonyms : [],
    configType: entry.type,
    documentation: request.includeDocumentation ? entry.documentation : null,
  }
}
