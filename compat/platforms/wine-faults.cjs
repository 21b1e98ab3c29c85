// Works around two faults of wine 8. Windows itself has neither.
const fs = require('node:fs')

// A socket with TCP keep-alive cannot connect.
process.binding('tcp_wrap').TCP.prototype.setKeepAlive = () => 0

// Each stat of a locked file costs a descriptor until the lock ends. A broker looks at its lock file at each jump of a
// test's clock, so these calls would use up the descriptors that all processes under wine share.
const REUSE_MS = 5000
const { statSync } = fs
const known = new Map()
const { openSync } = fs
fs.openSync = (path, ...rest) => {
  known.delete(path)
  return openSync(path, ...rest)
}
// On Windows, existsSync makes a stat too.
function exists(path) {
  try {
    fs.accessSync(path)
    return true
  } catch {
    return false
  }
}
fs.statSync = (path, options) => {
  if (!String(path).endsWith('.lock') || !exists(path)) return statSync(path, options)
  const last = known.get(path)
  if (last !== undefined && performance.now() - last.atMs < REUSE_MS) return last.stats
  const stats = statSync(path, options)
  known.set(path, { stats, atMs: performance.now() })
  return stats
}
