// Imitates Windows on Linux: renaming a directory that has an open file fails, and so does replacing an open file.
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
