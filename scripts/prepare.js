// npm runs this when it installs the repository from a git URL. Builds what the package needs.
import { bundle } from './bundle.js'
import { compile, PACKAGED } from './compile.js'
import { declarations } from './declarations.js'

await compile(PACKAGED)
await bundle()
declarations()
