// npm runs this after `npm install` in a clone, and when it installs the repository from a git URL. Builds dist/.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
// Not possible after `npm ci --omit=dev`, which installs no compiler, and not needed in a published package.
if (existsSync(`${root}/src`) && existsSync(`${root}/node_modules/typescript`)) await import('./build.js')
