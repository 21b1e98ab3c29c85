// This file reads Linux's counters of a block device (Documentation/block/stat.rst).
import fs from 'node:fs'
import path from 'node:path'

const SECTOR_BYTES = 512
const FIELD = { sectorsRead: 2, sectorsWritten: 6 }

/** See `Disk.trafficOf`. */
export function deviceTraffic(dir: string): (() => number) | undefined {
  try {
    const device = deviceOf(dir)
    // The partitions of a disk share its queue.
    const file = path.join(device, fs.existsSync(path.join(device, 'partition')) ? '..' : '.', 'stat')
    let bytes = trafficIn(file)
    return () => {
      try {
        bytes = trafficIn(file)
      } catch {
        // A device that is gone shows itself to the next write.
      }
      return bytes
    }
  } catch {
    return undefined
  }
}

function trafficIn(file: string): number {
  const fields = fs.readFileSync(file, 'latin1').trim().split(/ +/).map(Number)
  return SECTOR_BYTES * (fields[FIELD.sectorsRead]! + fields[FIELD.sectorsWritten]!)
}

/** Returns the device's folder in /sys. */
function deviceOf(dir: string): string {
  const { dev } = fs.statSync(dir, { bigint: true })
  const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)]
  if (major !== 0n) return fs.realpathSync(`/sys/dev/block/${major}:${minor}`)
  // Btrfs gives its files numbers that no device has. A container may lack the file in /dev.
  const source = mountSourceOf(fs.realpathSync(dir), fs.readFileSync('/proc/self/mountinfo', 'utf8'))
  return fs.realpathSync(`/sys/class/block/${path.basename(fs.existsSync(source) ? fs.realpathSync(source) : source)}`)
}

/** Returns what is mounted at `dir` or nearest above it. */
export function mountSourceOf(dir: string, mountInfo: string): string {
  let nearest = { point: '', source: '' }
  for (const [, point, source] of mountInfo.matchAll(/^(?:\S+ ){4}(\S+) .* - \S+ (\S+)/gm)) {
    const folder = point!.replaceAll('\\040', ' ').replace(/\/?$/, '/')
    if (`${dir}/`.startsWith(folder) && folder.length >= nearest.point.length)
      nearest = { point: folder, source: source! }
  }
  return nearest.source
}
