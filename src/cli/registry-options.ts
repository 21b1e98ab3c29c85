import { RegistryClient } from '../registry/records/registry-client.ts'
import { CommandError } from './command-error.ts'
import { readTextFile } from './text-input.ts'

const DEFAULT_URL = 'http://localhost:8081'

/** Options of the commands that ask a schema registry. */
export const registryOptions = {
  'schema-registry': {
    type: 'string',
    nargs: 1,
    defaultDescription: `$ODRADEK_SCHEMA_REGISTRY_URL, or ${DEFAULT_URL}`,
    describe: 'URL of the schema registry, with user:password@ for a login',
  },
  'schema-registry-ca': { type: 'string', nargs: 1, describe: 'PEM file with the certificates to trust for it' },
} as const

export interface RegistryArguments {
  schemaRegistry: string | undefined
  schemaRegistryCa: string | undefined
}

/** Sends nothing yet. */
export function registryClient({ schemaRegistry, schemaRegistryCa }: RegistryArguments): RegistryClient {
  const given = (schemaRegistry ?? (process.env.ODRADEK_SCHEMA_REGISTRY_URL || DEFAULT_URL)).trim()
  const url = /^\d+$/.test(given) ? `http://localhost:${given}` : given.includes('://') ? given : `http://${given}`
  // The message leaves out the URL, which may have a password.
  if (!/^https?:/i.test(url) || !URL.canParse(url))
    throw new CommandError(`--schema-registry must be a URL such as ${DEFAULT_URL}.`)
  return new RegistryClient(url, { ca: schemaRegistryCa === undefined ? undefined : readTextFile(schemaRegistryCa) })
}
