import type { StartedBroker } from '../../child.ts'
import { type CostCase, tally } from '../case.ts'

/** These benchmark cases try to fill the broker's heap with requests to the schema registry. */

const flags = ['--schema-registry', '0']
/** The euro sign makes V8 store the whole text with two bytes for each character. */
const DOC = '€'.padEnd(900_000, 'x')
const EMPTY_OBJECTS = Array(30_000).fill({})

export const cases: Record<string, CostCase> = {
  schemasOf900kB300Times: {
    flags,
    load: (broker) => registerAll(broker, 300, (at) => ({ schema: fixed(at, DOC) })),
    restarts: true,
  },
  schemaMetadataOf30000Objects200Times: {
    flags,
    load: (broker) => registerAll(broker, 200, (at) => ({ schema: fixed(at, ''), metadata: { x: EMPTY_OBJECTS } })),
  },
  schemaRequestsOf800000Objects20AtOnce: {
    flags,
    load: async (broker) => {
      const body = `{"schema":"\\"int\\"","x":[${'{},'.repeat(800_000)}{}]}`
      return tally(await Promise.all(Array.from({ length: 20 }, (_, at) => register(broker, at, body))))
    },
  },
}

const fixed = (at: number, doc: string): string => JSON.stringify({ type: 'fixed', name: `F${at}`, size: 1, doc })

async function registerAll(broker: StartedBroker, count: number, bodyOf: (at: number) => object): Promise<string> {
  const outcomes: string[] = []
  for (let at = 0; at < count; at++) outcomes.push(await register(broker, at, JSON.stringify(bodyOf(at))))
  return tally(outcomes)
}

async function register({ output }: StartedBroker, at: number, body: string): Promise<string> {
  const url = /schema registry: (\S+)/.exec(output)![1]
  const response = await fetch(`${url}/subjects/s${at}/versions`, { method: 'POST', body })
  const { error_code: code } = (await response.json()) as { error_code?: number }
  return code === undefined ? 'registered' : `refused with ${code}`
}
