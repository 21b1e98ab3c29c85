import type { ImportedSettings } from '../../../registry/import.ts'
import type { RegistryClient } from '../../../registry/records/registry-client.ts'
import { isSettings } from '../manifest.ts'
import { someOf } from './omissions.ts'
import { fewAtOnce, isRefusal } from './schemas.ts'

/** Fetches the configs and modes that are set on the subjects. The subject null stands for the whole registry. */
export async function readSettings(
  registry: RegistryClient,
  subjects: readonly (string | null)[],
  warn: (text: string) => void,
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
    warn(`settings that the registry refuses to show, or that Odradek lacks, are left out: ${someOf(leftOut)}`)
  return settings
}
