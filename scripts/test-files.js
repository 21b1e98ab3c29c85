// The program of a test process: runs the files in TEST_FILES one after another, and reports the end of each.
import { once } from 'node:events'
import './final-disconnect.js'
import './poison-buffers.js'
import './seed-properties.js'
import './whole-lists.js'
import { tearDownFirst } from './teardown-first.js'
import { t } from './untracked-tap.js'

const CLEAN_UP_MS = 10_000
const LEAK_MS = 60_000

// Node would pass it on to each program that a test starts. This process has begun to record.
delete process.env.NODE_V8_COVERAGE

function abort(error) {
  console.error(error)
  process.exit(1)
}

// Rejections that nothing handles arrive here too.
process.on('uncaughtException', abort)
tearDownFirst(t)

for (const file of JSON.parse(process.env.TEST_FILES)) {
  const before = process.cpuUsage()
  const loaded = import(`../${file}`).catch(abort)
  // tap would end while it has no test to run.
  await t.waitOn(loaded)
  if (!t.idle) await once(t, 'idle')
  const { user, system } = process.cpuUsage(before)
  const { pass, fail, skip } = t.counts
  // tap would hold a comment back until its next result.
  console.log(
    `# end of file after ${Math.round((user + system) / 1000)} ms: pass: ${pass}, fail: ${fail}, skip: ${skip}`,
  )
  if (fail === 0) continue
  // A failed test may have left anything open, so the other files get a new process.
  setTimeout(() => process.exit(1), CLEAN_UP_MS).unref()
  break
}

// This fires only if something keeps the process alive after its last test.
setTimeout(() => {
  const handles = process.report.getReport().libuv.filter((one) => one.is_active && one.is_referenced)
  console.error(`still open after the last test: ${process.getActiveResourcesInfo()} ${JSON.stringify(handles)}`)
}, LEAK_MS).unref()
