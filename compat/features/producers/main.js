import { run } from '../../lib/runner.js'
import './restarts.js'
import './first-batches.js'
import './full-restarts.js'

await run('producers', { ownNodes: true })
