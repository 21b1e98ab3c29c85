// Builds what has changed: the JavaScript of all files, the bundles, and the type declarations.
// With --no-types it leaves out the declarations, which take longest and which only a package needs.
import { bundle } from './bundle.js'
import { compile } from './compile.js'
import { declarations } from './declarations.js'

await compile()
await bundle()
if (!process.argv.includes('--no-types')) declarations()
