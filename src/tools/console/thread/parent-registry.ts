import { askParent } from '../../../base/system/thread.ts'
import { HttpError } from '../../../http/routes.ts'
import type { SchemaLookup } from '../../../registry/records/lookup.ts'
import type { Registry } from '../registry.ts'
import type { SchemaQuestion } from './messages.ts'

/**
 * Gives the console's worker thread access to the main thread's schema registry, for one HTTP request. Lookups are
 * cached, so that each schema is fetched and parsed only once.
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
    versionsOf: asking('versionsOf'),
  }
  return { lookup, request: () => Promise.reject(new HttpError(501, "The console's thread only looks up schemas.")) }
}
