// Makes `require` look for packages only inside the unpacked program. Each thread of the single executable loads this
// file first. Node would also search the directories above, so another user could supply an optional package that the
// program lacks by creating `node_modules` in the system's temporary directory.
import Module from 'node:module'
import { sep } from 'node:path'

/**
 * `_resolveLookupPaths` is an undocumented function of Node. Relying on it is safe, because the executable contains a
 * fixed version of Node, which the tests in compat/executable cover.
 */
const loader = Module as unknown as { _resolveLookupPaths(request: string, parent: unknown): string[] | null }
const lookupPaths = loader._resolveLookupPaths

loader._resolveLookupPaths = (request, parent) =>
  lookupPaths(request, parent)?.filter((path) => `${path}${sep}`.startsWith(`${__dirname}${sep}`)) ?? null
