// Import this before any source. Node then keeps the files that it has stripped of their types, and their bytecode.
// The variable passes the cache on to child processes.
import { enableCompileCache } from 'node:module'
import { fileURLToPath } from 'node:url'

process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL('../node_modules/.cache/sources', import.meta.url))
enableCompileCache()
