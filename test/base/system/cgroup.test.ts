import t from 'tap'
import {
  cgroupLimitBytes,
  cgroupQuotaCores,
  cgroupSocketCharge,
  type ReadText,
} from '../../../src/base/system/cgroup.ts'
import { containerBytes } from '../../../src/base/system/memory.ts'

// The files follow the kernel's Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst, and proc(5).
const PROC = '23 28 0:21 / /proc rw,nosuid shared:12 - proc proc rw\n'
const v2 = (root = '/', point = '/sys/fs/cgroup') =>
  `${PROC}33 24 0:28 ${root} ${point} rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n`
const v1 = (root = '/') =>
  `${v2('/', '/sys/fs/cgroup/unified')}35 24 0:30 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct\n` +
  `36 24 0:31 ${root} /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n`
const V1_UNLIMITED = '9223372036854771712\n'

function readerOf(memberships: string, mounts: string, files: Record<string, string>): ReadText {
  const all = new Map(Object.entries(files).map(([name, text]) => [`/sys/fs/cgroup/${name}`, text]))
  all.set('/proc/self/cgroup', memberships).set('/proc/self/mountinfo', mounts)
  return (path) => all.get(path) ?? ''
}

const limitWith = (...machine: Parameters<typeof readerOf>): number => cgroupLimitBytes(readerOf(...machine))

t.test('in cgroup v2 the lowest limit of the process and its ancestors counts', async (t) => {
  const inService = (files: Record<string, string>) => limitWith('0::/a.slice/b.slice/c.service\n', v2(), files)
  const own = 'a.slice/b.slice/c.service'
  t.equal(inService({ [`${own}/memory.max`]: 'max\n', [`${own}/memory.high`]: 'max\n' }), Infinity)
  t.equal(inService({ [`${own}/memory.max`]: '100\n', 'a.slice/memory.max': '200\n' }), 100)
  t.equal(inService({ [`${own}/memory.max`]: '300\n', 'a.slice/memory.max': '200\n' }), 200)
  t.equal(inService({ 'a.slice/b.slice/memory.high': '150\n', 'a.slice/memory.max': '200\n' }), 150)
  t.equal(inService({ 'other.slice/memory.max': '200\n' }), Infinity)
})

t.test('a container sees its own cgroup at the mount point', async (t) => {
  t.equal(limitWith('0::/\n', v2(), { 'memory.max': '100\n' }), 100, 'with a cgroup namespace')
  t.equal(limitWith('0::/pods/a/b\n', v2('/pods/a'), { 'b/memory.max': '100\n' }), 100, 'without one')
  t.equal(limitWith('0::/../b\n', v2(), { 'memory.max': '100\n' }), Infinity, 'a process outside the namespace')
  t.equal(limitWith('0::/\n', v2('/', '/sys/fs/cgroup/a\\040b'), { 'a b/memory.max': '100\n' }), 100)
})

t.test('in cgroup v1 also the limits of hidden ancestors count', async (t) => {
  const memberships = '4:memory:/docker/1\n3:cpu,cpuacct:/\n0::/\n'
  const own = { 'memory/docker/1/memory.limit_in_bytes': V1_UNLIMITED }
  t.equal(limitWith(memberships, v1(), { ...own, 'memory/docker/memory.limit_in_bytes': '200\n' }), 200)
  const stat = 'rss 5\nhierarchical_memory_limit 100\nhierarchical_memsw_limit 400\n'
  t.equal(
    limitWith(memberships, v1('/docker/1'), {
      'memory/memory.limit_in_bytes': V1_UNLIMITED,
      'memory/memory.stat': stat,
    }),
    100,
  )
})

t.test('without cgroups there is no limit', async (t) => {
  t.equal(limitWith('', '', {}), Infinity)
  t.equal(limitWith('0::/a\n', PROC, { 'a/memory.max': '100\n' }), Infinity)
})

t.test('a reservation is no limit, although Node reports it as one', async (t) => {
  const { constrainedMemory } = process
  t.teardown(() => void Object.assign(process, { constrainedMemory }))
  process.constrainedMemory = () => 64
  const files = { 'memory/memory.limit_in_bytes': '2048\n', 'memory/memory.soft_limit_in_bytes': '64\n' }
  t.equal(containerBytes(readerOf('4:memory:/\n', v1(), files)), 2048)
  t.equal(
    containerBytes(() => ''),
    64,
    "Node's figure counts where no cgroup is found",
  )
})

t.test('the buffers of sockets are read from the cgroup of v2 that has the limit', async (t) => {
  const stats = { 'a/memory.stat': 'anon 50\nsock 70\nanon_thp 0\n', 'a/b/memory.stat': 'anon 5\nsock 7\n' }
  const charge = cgroupSocketCharge(readerOf('0::/a/b\n', v2(), { ...stats, 'a/memory.max': '128\n' }))
  t.same([charge?.limitBytes, charge?.read()], [128, { socketBytes: 70, processBytes: 50 }])
  t.equal(cgroupSocketCharge(readerOf('0::/a/b\n', v2(), stats)), undefined)
  t.equal(cgroupSocketCharge(readerOf('4:memory:/\n', v1(), { 'memory/memory.limit_in_bytes': '128\n' })), undefined)
})

t.test('the lowest CPU quota of the process and its ancestors counts, in both versions', async (t) => {
  const inV2 = (files: Record<string, string>) => cgroupQuotaCores(readerOf('0::/a/b\n', v2(), files))
  t.equal(inV2({ 'a/b/cpu.max': 'max 100000\n' }), Infinity)
  t.equal(inV2({ 'a/b/cpu.max': '400000 100000\n', 'a/cpu.max': '75000 50000\n' }), 1.5)
  const inV1 = (quota: string) =>
    cgroupQuotaCores(
      readerOf('5:cpuset:/b\n3:cpu,cpuacct:/a\n0::/\n', v1(), {
        'cpu/a/cpu.cfs_quota_us': quota,
        'cpu/a/cpu.cfs_period_us': '100000\n',
      }),
    )
  t.same(['100000\n', '-1\n'].map(inV1), [1, Infinity])
  t.equal(
    cgroupQuotaCores(() => ''),
    Infinity,
  )
})
