import { readFile } from 'node:fs/promises'
import { type Credentials, checkedCredentials, ObjectStoreError } from '../../object-store.ts'
import { markedEncoding } from '../../text-file.ts'

const KEYS = ['aws.access.key.id', 'aws.secret.access.key', 'aws.session.token']

/** Reads a profile of AWS's credentials file, or the properties of Aiven's plugin. The file may be in mid-renewal. */
export async function readCredentials(file: string, profile: string): Promise<Credentials> {
  const values = new Map<string, string>()
  let section = profile
  const bytes = await readFile(file)
  // Other programs keep profiles and comments here, whose encoding must not matter.
  const text = new TextDecoder(markedEncoding(bytes)).decode(bytes)
  for (const line of text.split('\n').map((one) => one.trim())) {
    const at = line.indexOf('=')
    if (line.startsWith('[')) section = line.slice(1, line.indexOf(']')).trim()
    else if (at > 0 && section === profile) values.set(keyOf(line.slice(0, at)), line.slice(at + 1).trim())
  }
  const credentials = checkedCredentials(KEYS.map((key) => values.get(key)))
  if (credentials !== undefined) return credentials
  throw new ObjectStoreError('unavailable', `${file} lacks the access key or the secret of the profile ${profile}`)
}

const keyOf = (name: string): string =>
  name
    .trim()
    .toLowerCase()
    .replaceAll('_', '.')
    .replace(/^rsm\.config\.(storage\.)?/, '')
