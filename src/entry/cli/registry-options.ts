import { RegistryClient } from '../../registry/records/registry-client.ts'
import type { ArgumentsOf } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { readTextFile } from './common/text-input.ts'

const DEFAULT_URL = 'http://localhost:8081'

/** The command-line options shared by the commands that connect to a schema registry. */
export const registryOptions = {
  'schema-registry': {
    type: 'string',
    nargs: 1,
    defaultDescription: `$ODRADEK_SCHEMA_REGISTRY_URL, or ${DEFAULT_URL}`,
    describe: 'URL of the schema registry, with user:password@ for a login',
  },
  'schema-registry-ca': { type: 'string', nargs: 1, describe: 'PEM file with the certificates to trust for it' },
} as const

export type RegistryArguments = ArgumentsOf<typeof registryOptions>

/** Returns a client for the schema registry given in the options. No request is sent yet. */
export function registryClient(
  { schemaRegistry, schemaRegistryCa }: RegistryArguments,
  timeoutMs?: number,
): RegistryClient {
  const given = (schemaRegistry ?? (process.env.ODRADEK_SCHEMA_REGISTRY_URL || DEFAULT_URL)).trim()
  const url = /^\d+$/.test(given) ? `http://localhost:${given}` : given.includes('://') ? given : `http://${given}`
  // The error message does not quote the URL, because the URL may contain a password.
  if (!isHttpUrl(url)) {
    const hint = url.includes('@')
      ? ' In a user or a password, write %25 for %, %2F for /, %23 for # and %3F for ?.'
      : ''
    throw new CommandError(`--schema-registry must be a URL such as ${DEFAULT_URL}.${hint}`)
  }
  return new RegistryClient(url, {
    ca: schemaRegistryCa === undefined ? undefined : readTextFile(schemaRegistryCa),
    timeoutMs,
  })
}

/**
 * Returns whether the text is a valid HTTP or HTTPS URL. A URL counts as invalid if its password contains an unescaped
 * character such as `/`, because the rest of the password would be read as the path.
 */
function isHttpUrl(text: string): boolean {
  try {
    const { protocol, username, password, pathname, search, hash } = new URL(text)
    decodeURIComponent(`${username}:${password}`)
    return /^https?:$/.test(protocol) && !(pathname + search + hash).includes('@')
  } catch {
    return false
  }
}
