import { askParent } from '../../base/system/thread.ts'
import { HttpError } from '../../http/routes.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import { type Registry, registryWith } from '../registry.ts'
import type { SchemaQuestion } from './messages.ts'

/**
 * Returns the schema registry that the console's worker thread uses for one HTTP request. Each schema is requested from
 * the main thread only once. The record decoder therefore always gets the same object for a schema, and parses it only
 * once.
 */
export function parentRegistry(): Registry {
  const answers = new Map<string, Promise<never>>()
  const asking =
    (method: keyof SchemaLookup) =>
    (...args: unknown[]) => {
      const key = JSON.stringify([method, args])
      if (!answers.has(key)) answers.set(key, askParent({ method, args } satisfies SchemaQuestion))
      return answers.get(key)!
    }
  const lookup = {
    byId: asking('byId'),
    byGuid: asking('byGuid'),
    byVersion: asking('byVersion'),
    subjectsOf: asking('subjectsOf'),
  }
  return registryWith(lookup, () => Promise.reject(new HttpError(501, "The console's thread only looks up schemas.")))
}
