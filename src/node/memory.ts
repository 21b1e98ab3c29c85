import { MEMORY_KEY, NodeMemory } from '../base/budgets/node-memory.ts'
import { BUDGETS, copiesOf, FEATURE_BYTES } from '../base/budgets/table.ts'
import { chosenOldSpaceBytes, defaultOldSpaceBytes, heapLimitBytes } from '../base/system/heap.ts'
import { HELD_IN_PROCESS, heldInProcess, isEnforcedLimit, memoryBytes } from '../base/system/memory.ts'
import type { Clock } from '../base/time.ts'
import { SHARE_FOR_NODES } from '../net/server.ts'
import type { NodeSetup } from './config/options.ts'

const SCHEMAS_LIMIT = 'odradek.schema.registry.max.bytes'
const QUEUED_LIMIT = 'queued.max.request.bytes'

type Setup = Pick<NodeSetup, 'config' | 'nodesInProcess' | 'brokersInProcess' | 'maxTailBytes'>

const featureBytesOf = ({ config: { values } }: Setup): number =>
  (values['odradek.console.listener'] ? FEATURE_BYTES.console : 0) +
  (values['odradek.schema.registry.listener'] ? FEATURE_BYTES.registry : 0) +
  (values['odradek.admin.listener'] ? FEATURE_BYTES.metrics : 0)

/** Returns the budgets of a node. */
export function memoryOfNode(setup: Setup, schemasBytes = (): number => 0, clock?: Clock): NodeMemory {
  const { values, given } = setup.config
  const requests = values[QUEUED_LIMIT] > 0 ? values[QUEUED_LIMIT] * (1 + SHARE_FOR_NODES) : Number.POSITIVE_INFINITY
  const bytes = memoryBytes(values[MEMORY_KEY])
  const memory = new NodeMemory({
    clock,
    bytes,
    isEnforced: isEnforcedLimit(bytes),
    v8Bytes: heapLimitBytes,
    expectedV8Bytes: chosenOldSpaceBytes() ?? defaultOldSpaceBytes(),
    nodes: setup.nodesInProcess ?? 1,
    brokers: setup.brokersInProcess ?? 1,
    isTiered: values['remote.log.storage.system.enable'],
    featureBytes: featureBytesOf(setup),
    schemasBytes,
    chosen: {
      // Unlike in Apache Kafka, requests have a limit by default.
      ...(given.has(QUEUED_LIMIT) && { requests, controllerRequests: requests }),
      ...(given.has(SCHEMAS_LIMIT) && { schemas: values[SCHEMAS_LIMIT] }),
      ...(setup.maxTailBytes !== undefined && { tails: setup.maxTailBytes }),
    },
  })
  memory.meter('schemas', schemasBytes)
  for (const name of HELD_IN_PROCESS)
    memory.meter(name, () => heldInProcess(name) / copiesOf(BUDGETS[name], memory.household))
  return memory
}

/** Little memory lowers the default limit of schemas, but not a limit that the user has set. */
export const maxSchemasBytesOf = ({ config }: Setup, memory: NodeMemory): number =>
  Math.min(config.values[SCHEMAS_LIMIT], memory.limitOf('schemas'))
