import type { ImportedSettings } from '../../../registry/import.ts'
import type { RegistryClient } from '../../../registry/records/registry-client.ts'
import { isSettings } from '../manifest.ts'
import { cannotRead, someOf } from './omissions.ts'
import { fewAtOnce, isNotImplemented, isRefusal } from './schemas.ts'

/**
 * Fetches the configs and modes that are set on the subjects. The subject null stands for the whole registry.
 * @throws DumpError if the registry denies a setting, or has one that Odradek lacks
 */
export async function readSettings(
  registry: RegistryClient,
  subjects: readonly (string | null)[],
): Promise<ImportedSettings[]> {
  const leftOut: string[] = []
  const read = async (subject: string | null, field: 'config' | 'mode') => {
    const path = subject === null ? `/${field}` : `/${field}/${encodeURIComponent(subject)}`
    try {
      const answer = await registry.get<{ mode?: string }>(path)
      if (!answer || (subject === null && answer.mode === 'READWRITE')) return undefined
      const config = Object.fromEntries(Object.entries(answer).filter(([, value]) => value !== null))
      const found: unknown = field === 'mode' ? { subject, mode: answer.mode } : { subject, config }
      if (isSettings(found)) return found
    } catch (error) {
      if (isNotImplemented(error)) return undefined
      if (!isRefusal(error)) throw error
    }
    leftOut.push(path)
    return undefined
  }
  const settings = await fewAtOnce([...new Set(subjects)], async (subject): Promise<ImportedSettings[]> => {
    const [config, mode] = [await read(subject, 'config'), await read(subject, 'mode')]
    return config || mode ? [{ subject, ...config, ...mode }] : []
  })
  if (leftOut.length > 0)
    throw cannotRead(
      'schema-settings',
      `the registry refuses to show ${someOf(leftOut)}, or Odradek lacks their values`,
      'use a login that may read them',
    )
  return settings
}
