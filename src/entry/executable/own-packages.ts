// Restricts `require` to the packages that ship with the single executable. Every thread loads this file first.
// By default, Node also searches all parent directories, possibly including the shared temporary directory. Another
// user could plant a package there under the name of a missing optional dependency, and Node would run it.
import Module from 'node:module'
import { sep } from 'node:path'

/**
 * `_resolveLookupPaths` is an undocumented function of Node. Relying on it is safe, because the executable contains a
 * fixed version of Node, which the tests in compat/packages/executable cover.
 */
const loader = Module as unknown as { _resolveLookupPaths(request: string, parent: unknown): string[] | null }
const lookupPaths = loader._resolveLookupPaths

loader._resolveLookupPaths = (request, parent) =>
  lookupPaths(request, parent)?.filter((path) => `${path}${sep}`.startsWith(`${__dirname}${sep}`)) ?? null
