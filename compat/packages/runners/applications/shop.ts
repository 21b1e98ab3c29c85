// The shop with the types that a project in TypeScript has.
import type { Server } from 'node:http'
import { createRequire } from 'node:module'

export const listen: () => Promise<Server> = createRequire(import.meta.url)('./shop.cjs').listen
