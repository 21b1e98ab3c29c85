// Adds the rule of Windows to Linux: a directory with an open file is not renamed, and an open file is not replaced.
const fs = require('node:fs')

const { renameSync } = fs

function pathOf(fd) {
  try {
    return fs.readlinkSync(`/proc/self/fd/${fd}`)
  } catch {
    return ''
  }
}

fs.renameSync = (from, to) => {
  const paths = fs.readdirSync('/proc/self/fd').map(pathOf)
  const open = paths.find((path) => path === to || path.startsWith(`${from}/`))
  if (open) throw Object.assign(new Error(`${open} is open`), { code: 'EPERM' })
  renameSync(from, to)
}
