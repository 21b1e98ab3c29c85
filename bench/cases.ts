import { readdirSync } from 'node:fs'

/**
 * Loads the cases of a bench. Each file in `folder` exports an object `cases`, whose keys are the names of its cases.
 * `wanted` holds names of cases or of files; if it is empty, all cases are returned.
 */
export async function loadCases<Case>(folder: URL, wanted: readonly string[]): Promise<[string, Case][]> {
  const all: { file: string; name: string; value: Case }[] = []
  for (const entry of readdirSync(folder).filter((name) => name.endsWith('.ts'))) {
    const { cases = {} }: { cases?: Record<string, Case> } = await import(new URL(entry, folder).href)
    for (const [name, value] of Object.entries(cases)) all.push({ file: entry.slice(0, -'.ts'.length), name, value })
  }
  const unknown = wanted.find((word) => !all.some(({ file, name }) => word === file || word === name))
  if (unknown !== undefined) {
    throw new Error(`there is no case "${unknown}"; the cases are ${all.map(({ name }) => name).join(', ')}`)
  }
  return all
    .filter(({ file, name }) => wanted.length === 0 || wanted.includes(file) || wanted.includes(name))
    .map(({ name, value }) => [name, value])
}
