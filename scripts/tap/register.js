// Preloaded by .taprc. A test finds the repository from its place in dist/, so tap runs the compiled file too.
import { spawnSync } from 'node:child_process'
import { register } from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'
import { tearDownFirst } from '../teardown-first.js'

// Threads and forked programs inherit this preload.
if (isMainThread && /\.test\.[jt]s$/.test(process.argv[1])) {
  const build = fileURLToPath(new URL('../build.js', import.meta.url))
  const env = { ...process.env, NODE_OPTIONS: '' }
  const { status } = spawnSync(process.execPath, [build, '--no-types'], { env, stdio: 'inherit' })
  if (status !== 0) process.exit(1)
  register('./resolve.js', import.meta.url)
  await import('../final-disconnect.js')
  await import('../poison-buffers.js')
  await import('../seed-properties.js')
  await import('../whole-lists.js')
  tearDownFirst((await import('tap')).default)
}
