import { type Observations, observationKey, observationValues } from '../../../protocol/observation-requests.ts'
import { CONFIG_SOURCE, type ConfigEntry } from '../../metadata/effective-config.ts'
import { demand, mayOnCluster, rightTo } from '../authorize.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import type { Extension } from './extension.ts'
import { EXTENSIONS } from './requests.ts'

const ROWS = Object.entries<Extension<unknown>>(EXTENSIONS).map(([question, row]) => ({
  prefix: observationKey(question as keyof Observations),
  row,
}))

/**
 * Answers a broker resource whose only key is a request of the table. Returns undefined for any other keys.
 *
 * @param isAlone whether the DescribeConfigs request has no other resource
 * @throws ProtocolError if the caller lacks the right of the request
 */
export function serveExtension(
  services: Services,
  keys: readonly string[] | null,
  context: RequestContext,
  isAlone: boolean,
): ConfigEntry[] | Promise<ConfigEntry[]> | { readonly malformed: string } | undefined {
  if (keys?.length !== 1) return undefined
  const key = keys[0]!
  const found = ROWS.find(({ prefix }) => key.startsWith(prefix))
  if (found === undefined || (found.row.onlyAlone && !isAlone)) return undefined
  const { prefix, row } = found
  const argument = row.decode(key.slice(prefix.length))
  if (argument === undefined) return { malformed: `The argument after "${prefix}" is malformed.` }
  demand(services, context, row.right, 'CLUSTER')
  const may = {
    group: rightTo(services, context, 'DESCRIBE', 'GROUP'),
    topic: rightTo(services, context, 'DESCRIBE', 'TOPIC'),
    transactionalId: rightTo(services, context, 'DESCRIBE', 'TRANSACTIONAL_ID'),
    acls: () => mayOnCluster(services, context, 'DESCRIBE'),
  }
  const answer = row.answer(argument, { services, context, may })
  if (answer === undefined) return undefined
  return answer instanceof Promise ? answer.then((later) => entriesOf(key, later)) : entriesOf(key, answer)
}

function entriesOf(name: string, answer: unknown): ConfigEntry[] {
  return observationValues(answer).map((value) => ({
    name,
    value,
    source: CONFIG_SOURCE.DEFAULT,
    readOnly: true,
    sensitive: false,
    type: 0,
    documentation: '',
    synonyms: [],
  }))
}
