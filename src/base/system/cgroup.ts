import { readFileSync } from 'node:fs'
import type { SocketCharge } from '../ports.ts'

/** Returns the text of a file, or '' if it cannot be read. */
export type ReadText = (path: string) => string

export const readOrNothing: ReadText = (path) => {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}

/** Above memory.high the kernel kills nothing, but it stalls the process. */
const V2_LIMITS = ['memory.max', 'memory.high']

export interface Cgroup {
  readonly version: 1 | 2
  /** The directory of the process's cgroup, followed by those of its ancestors that the mount shows. */
  readonly dirs: readonly string[]
}

export const memoryCgroup = (read: ReadText = readOrNothing): Cgroup | undefined => cgroupOf('memory', read)

/** Finds the cgroup that limits a resource of this process. On a machine with both versions, v1 has the controller. */
function cgroupOf(controller: 'memory' | 'cpu', read: ReadText): Cgroup | undefined {
  const memberships = read('/proc/self/cgroup')
  const inV1 = new RegExp(`^\\d+:(?:[^:\\n]*,)?${controller}(?:,[^:\\n]*)?:(.*)$`, 'm').exec(memberships)?.[1]
  const path = inV1 ?? /^0::(.*)$/m.exec(memberships)?.[1]
  if (path === undefined) return undefined
  const type = inV1 === undefined ? / - cgroup2 / : new RegExp(` - cgroup \\S+ (?:\\S*,)?${controller}(?:,|$)`)
  const mounts = read('/proc/self/mountinfo')
    .split('\n')
    .filter((line) => type.test(line))
    .map((line) => line.split(' ', 5).map(unescaped))
    .map(([, , , root, point]) => ({ root: namesOf(root!), point: point! }))
  const own = namesOf(path)
  const mount = mounts.find(({ root }) => root.every((name, at) => own[at] === name) && own[root.length] !== '..')
  if (mount === undefined) return undefined
  const dirs = [mount.point]
  for (const name of own.slice(mount.root.length)) dirs.unshift(`${dirs[0]}/${name}`)
  return { version: inV1 === undefined ? 2 : 1, dirs }
}

/** Returns the lowest memory limit of the process's cgroup and its ancestors, or Infinity. */
export function cgroupLimitBytes(read: ReadText = readOrNothing): number {
  const { version, dirs = [] } = memoryCgroup(read) ?? {}
  const files = version === 1 ? ['memory.limit_in_bytes'] : V2_LIMITS
  const limits = dirs.flatMap((dir) => files.map((file) => read(`${dir}/${file}`)))
  // Only v1 tells a container the limits of the ancestors that it cannot see.
  if (version === 1) limits.push(/^hierarchical_memory_limit (\d+)/m.exec(read(`${dirs[0]}/memory.stat`))?.[1] ?? '')
  return lowestOf(limits)
}

/** Returns the lowest CPU quota of the process's cgroup and its ancestors in cores, or Infinity. */
export function cgroupQuotaCores(read: ReadText = readOrNothing): number {
  const { version, dirs = [] } = cgroupOf('cpu', read) ?? {}
  const quotas = dirs.map((dir) => {
    const inV1 = () => [read(`${dir}/cpu.cfs_quota_us`), read(`${dir}/cpu.cfs_period_us`)]
    const [quota, period] = version === 1 ? inV1() : read(`${dir}/cpu.max`).split(' ')
    return Number(quota) / Number(period)
  })
  // No quota is written as "max" in v2, and as -1 in v1.
  return Math.min(...quotas.filter((cores) => cores > 0))
}

/** Finds the cgroup of v2 with the lowest limit. Its figures include those of the cgroups below it. */
export function cgroupSocketCharge(read: ReadText = readOrNothing): SocketCharge | undefined {
  const cgroup = memoryCgroup(read)
  if (cgroup?.version !== 2) return undefined
  const limits = cgroup.dirs.map((dir) => lowestOf(V2_LIMITS.map((file) => read(`${dir}/${file}`))))
  const limitBytes = Math.min(...limits)
  if (limitBytes === Number.POSITIVE_INFINITY) return undefined
  const file = `${cgroup.dirs[limits.lastIndexOf(limitBytes)]}/memory.stat`
  return {
    limitBytes,
    read() {
      const stat = read(file)
      const bytesOf = (line: RegExp) => Number(line.exec(stat)?.[1] ?? 0)
      return { socketBytes: bytesOf(/^sock (\d+)/m), processBytes: bytesOf(/^anon (\d+)/m) }
    },
  }
}

const lowestOf = (limits: readonly string[]): number =>
  Math.min(...limits.map((text) => Number(text) || Number.POSITIVE_INFINITY))
const namesOf = (path: string): string[] => path.split('/').filter(Boolean)
const unescaped = (field: string): string =>
  field.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))
