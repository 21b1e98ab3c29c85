// Makes `require` look for packages only inside the unpacked program. Each thread of the single executable loads this
// file first. By default, Node also searches all parent directories, which may include the system's temporary
// directory. Another user could create `node_modules` there, and so inject code as an optional package that the program
// lacks.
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
