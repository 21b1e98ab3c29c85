// The option `env` of a fixture, and of a command.
import { isObject } from '../../base/json/value.ts'
import type { Running } from '../library/common.ts'
import { ConfigError } from '../library/errors.ts'
import type { Environment, Variables } from './fixture-types.ts'

const EXAMPLE = 'such as (broker) => ({ KAFKA_BROKERS: broker.bootstrapServers })'

/** For each fixture that has set variables, their former values. The oldest comes first. */
const layers: Map<string, string | undefined>[] = []

export function checkEnvironment(option: string, env: unknown): void {
  if (env !== undefined && typeof env !== 'function' && !isObject(env))
    throw new ConfigError(`${option} must be an object of variables, or a function that returns one, ${EXAMPLE}`)
}

export async function variablesFor(running: Running, env: Environment<Running> = {}): Promise<Variables> {
  const variables = typeof env === 'function' ? await env(running) : env
  if (!isObject(variables as unknown)) throw new ConfigError(`env must return an object of variables, ${EXAMPLE}`)
  return variables
}

function set(name: string, value: string | undefined): void {
  if (value === undefined) delete process.env[name]
  else process.env[name] = String(value)
}

/** Returns what restores the variables. The fixtures of a file may end in any order. */
export function setVariables(variables: Variables): () => void {
  const former = new Map(Object.keys(variables).map((name) => [name, process.env[name]]))
  layers.push(former)
  for (const [name, value] of Object.entries(variables)) set(name, value)
  return () => {
    const at = layers.indexOf(former)
    layers.splice(at, 1)
    for (const [name, value] of former) {
      const newer = layers.slice(at).find((layer) => layer.has(name))
      if (newer) newer.set(name, value)
      else set(name, value)
    }
  }
}
