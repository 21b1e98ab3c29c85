// Builds what the package ships, if its sources have changed: the bundles and the type declarations.
// With --no-types it leaves out the declarations, which take longest and which only a package needs.
import { bundle } from './bundle.js'
import { declarations } from './declarations.js'

await bundle()
if (!process.argv.includes('--no-types')) declarations()
