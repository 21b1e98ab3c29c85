// Under `odradek run` and `odradek chaos`, the environment belongs to the user's command. Variables such as
// KAFKA_COMPRESSION_TYPE may be meant for its clients, or for the broker.
import { parseValue } from '../../base/config.ts'
import { acceptedKeys } from '../../node/config/accepted-keys.ts'
import { brokerConfig } from '../../node/config/config.ts'
import { keyOfVariable } from '../../node/config/config-sources.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** Variables that change the cluster, although they have no configuration key. */
const WITHOUT_KEY = ['KAFKA_CREATE_TOPICS', 'CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID']

/** Returns the environment without values that a broker would refuse, and a line on what it takes and passes over. */
export function brokerShareOf(shared: Environment): { environment: Environment; notice: string | undefined } {
  const table = { ...acceptedKeys(), ...brokerConfig }
  const taken = WITHOUT_KEY.filter((name) => shared[name])
  const refused: string[] = []
  for (const [name, value = ''] of Object.entries(shared)) {
    const key = keyOfVariable(name)
    if (key === undefined || !Object.hasOwn(table, key)) continue
    // KAFKA_CFG_ is for brokers alone, and a reference to a config provider is checked when it has been resolved.
    const isForBroker = name.startsWith('KAFKA_CFG_') || value.includes('${') || parseValue(table, key, value).ok
    if (isForBroker) taken.push(name)
    else refused.push(name)
  }
  const parts = [
    ...(taken.length > 0 ? [`takes ${taken.sort().join(', ')} from the environment`] : []),
    ...(refused.length > 0 ? [`passes over ${refused.sort().join(', ')} (not a value for a broker)`] : []),
  ]
  return {
    environment: Object.fromEntries(Object.entries(shared).filter(([name]) => !refused.includes(name))),
    notice: parts.length > 0 ? `the broker ${parts.join(', and ')}` : undefined,
  }
}
