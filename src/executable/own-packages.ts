// Makes `require` look for packages only inside the unpacked program. Each thread of the single executable loads this
// file first. Node would also search the directories above, so another user could supply an optional package that the
// program lacks by creating `node_modules` in the system's temporary directory.
import Module from 'node:module'
import { sep } from 'node:path'

/** Node does not document this function. The executable contains its own Node, which compat/executable tests. */
const loader = Module as unknown as { _resolveLookupPaths(request: string, parent: unknown): string[] | null }
const lookupPaths = loader._resolveLookupPaths

loader._resolveLookupPaths = (request, parent) =>
  lookupPaths(request, parent)?.filter((path) => `${path}${sep}`.startsWith(`${__dirname}${sep}`)) ?? null
