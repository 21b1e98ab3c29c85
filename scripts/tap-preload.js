// Preloaded by .taprc, so that a file runs under tap's own runner as it does under `npm test`.
import './cache-sources.js'
import { relative } from 'node:path'
import { isMainThread } from 'node:worker_threads'
import { tearDownFirst } from './teardown-first.js'
import { needs } from './test-needs.js'

// Threads and forked programs inherit this preload.
if (isMainThread && process.argv[1]?.endsWith('.test.ts')) {
  if (needs(relative('.', process.argv[1]).replaceAll('\\', '/'), 'bundles'))
    await (await import('./bundle.js')).bundle()
  await import('./final-disconnect.js')
  await import('./poison-buffers.js')
  await import('./seed-properties.js')
  await import('./whole-lists.js')
  tearDownFirst((await import('tap')).default)
}
