// The administrator who changes dynamic configs, for one node and for all, and spells the values as scripts do.
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { attempt, type ClusterClient } from './cluster-client.ts'
import { LOWEST_LIMIT } from './traits.ts'
import { must } from './violation.ts'
import type { World } from './world.ts'

export const UNCLEAN_ELECTION = 'unclean.leader.election.enable'
/** The only topic that may have unclean elections. It has two replicas and no records, so it loses none. */
export const FRAGILE = 'fragile'

const OPERATION = { SET: 0, DELETE: 1 }
const RETRY_MS = 250
const INVALID: readonly number[] = [ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_REQUEST]

type Value = string | number | boolean

/** Values with which each client of the simulator still works, beside any other value of another node. */
const HARMLESS: Readonly<Record<string, readonly Value[]>> = {
  'message.max.bytes': [LOWEST_LIMIT, 100_000, 8_000_000],
  'log.cleaner.backoff.ms': [300, 1000],
  'log.index.interval.bytes': [1, 4096],
  'producer.id.expiration.ms': [3_600_000, 604_800_000],
  'group.consumer.assignment.interval.ms': [0, 1000],
  'transaction.partition.verification.enable': [true],
}

/** Returns the config that a topic of the clients needs if a node may have the lowest message limit. */
export const ownLimit = ({ traits: { settings } }: World): Record<string, string> =>
  settings.changesValues || settings['message.max.bytes'] === LOWEST_LIMIT ? { 'max.message.bytes': '100000' } : {}

function spell(value: Value, random: SeededRandom): string {
  const text = String(value)
  const others =
    typeof value === 'boolean' ? [text.toUpperCase(), text[0]!.toUpperCase() + text.slice(1)] : [`+${text}`]
  return random.pick([text, ` ${text} `, ...others])
}

/** A topic, a node by its id, or all nodes. */
type Scope = { readonly topic: string } | { readonly nodeId: number } | 'all nodes'

/** Sets a value, or deletes it if it is undefined. Returns whether the change was acknowledged. */
export async function alter(
  world: World,
  client: ClusterClient,
  scope: Scope,
  name: string,
  to?: Value,
): Promise<boolean> {
  const { topic, nodeId } = { topic: undefined, nodeId: undefined, ...(scope !== 'all nodes' && scope) }
  const value = to === undefined ? null : spell(to, client.random)
  const configs = [{ name, configOperation: value === null ? OPERATION.DELETE : OPERATION.SET, value }]
  const resourceName = topic ?? String(nodeId ?? '')
  const resources = [{ resourceType: topic ? RESOURCE.TOPIC : RESOURCE.BROKER, resourceName, configs }]
  const address = nodeId === undefined ? client.anyBroker() : { host: `n${nodeId}`, port: 9092 }
  const { responses } = await client.request(address, API_KEY.INCREMENTAL_ALTER_CONFIGS, {
    resources,
    validateOnly: false,
  })
  const { errorCode, errorMessage } = responses[0]!
  const what = `sets ${name} of ${resourceName || 'all nodes'} to ${JSON.stringify(value)}: ${errorName(errorCode)}`
  world.trace.note(client.name, what)
  must(!INVALID.includes(errorCode), 'a valid setting is refused', () => `${what}: ${errorMessage}`)
  if (errorCode === ErrorCode.NONE)
    world.count(`dynamic values: ${topic ? 'topic' : nodeId ? 'one node' : 'all nodes'}`)
  return errorCode === ErrorCode.NONE
}

/** Repeats a change until it is acknowledged. */
export async function insist(...change: Parameters<typeof alter>): Promise<void> {
  while (!(await attempt(() => alter(...change)))) await change[1].sleep(RETRY_MS)
}

/** Returns the dynamic values that forbid unclean elections, although the nodes' files allow them. */
function uncleanValues({ traits, nodes }: World): (readonly [Scope, boolean])[] {
  const ofEach = nodes.map(({ id }) => [{ nodeId: id }, false] as const)
  const { uncleanForbiddenFor } = traits.settings
  if (uncleanForbiddenFor === 'each node') return ofEach
  if (uncleanForbiddenFor === 'all nodes') return [['all nodes', false]]
  return uncleanForbiddenFor === undefined ? [] : [...ofEach, ['all nodes', true]]
}

/** Call this before the first fault. */
export async function forbidUncleanElections(world: World, client: ClusterClient): Promise<void> {
  for (const [scope, value] of uncleanValues(world)) await insist(world, client, scope, UNCLEAN_ELECTION, value)
}

/** Sets or deletes one value. Returns false if the client needs new metadata. */
export function changeSetting(world: World, client: ClusterClient): Promise<boolean> {
  const { random } = client
  const forbidding = uncleanValues(world)
  if (forbidding.length > 0 && random.below(2) === 0) {
    const ofTopic = [{ topic: FRAGILE }, random.pick([true, false, undefined, undefined])] as const
    const [scope, value] = random.below(2) === 0 ? ofTopic : random.pick(forbidding)
    return alter(world, client, scope, UNCLEAN_ELECTION, value)
  }
  const [name, values] = random.pick(Object.entries(HARMLESS))
  const scope = random.below(2) === 0 ? 'all nodes' : { nodeId: random.pick(world.nodes).id }
  return alter(world, client, scope, name, random.pick([...values, undefined]))
}
