import t from 'tap'
import { Pacer } from '../../../../src/log/shared/space/pacer.ts'
import { ManualTime } from '../../../../src/testing/manual-time.ts'
import { MIB } from './slow-volume.ts'

/** A disk of 100 MiB/s. */
function stage(backlogMib: number, memoryMib = 1000) {
  const time = new ManualTime()
  const volume = { backlogBytes: backlogMib * MIB, bytesPerMs: MIB / 10, unitBytes: MIB }
  return { time, volume, pacer: new Pacer(volume, time, memoryMib * MIB) }
}
const writer = (name = 'w', isInSync = false) => ({ key: {}, name, isInSync, isWanted: () => true })

t.test('a burst is held only beyond four seconds of the disk, or what the page cache takes', async (t) => {
  t.same(
    [stage(390), stage(410), stage(110, 100)].map(({ pacer }) => pacer.isBehind),
    [false, true, true],
  )
})

t.test('a lasting load gets a small backlog, and an idle moment allows the next burst', async (t) => {
  const { pacer, volume } = stage(30)
  pacer.wroteBack(2000 * MIB)
  t.ok(pacer.isBehind)
  volume.backlogBytes = 0
  pacer.wroteBack(30 * MIB)
  volume.backlogBytes = 390 * MIB
  t.notOk(pacer.isBehind)
})

t.test('a disk that becomes slower does not count as overrun by the backlog that it has allowed', async (t) => {
  const { pacer, volume } = stage(300)
  pacer.wroteBack(MIB)
  volume.bytesPerMs /= 10
  pacer.wroteBack(MIB)
  volume.backlogBytes += MIB
  t.same([pacer.isBehind, pacer.isOverrun], [true, false])
})

t.test('followers in the ISR are held later than producers', async (t) => {
  const isHeld = (backlogMib: number) => stage(backlogMib).pacer.charge(writer('f', true), MIB) !== undefined
  t.same([isHeld(450), isHeld(550)], [false, true])
})

t.test('a stuck disk releases a writer that has nothing more to write there, and the report ends', async (t) => {
  const { pacer, time } = stage(500)
  const [one, other] = [writer('one'), writer('other')]
  const holds = [pacer.charge(one, MIB), pacer.charge(other, 2 * MIB)]
  pacer.charge(writer('small'), 1000)
  pacer.wroteBack(20_000)
  pacer.releaseUnwanted()
  await time.run(20_000)
  t.same(pacer.evidence, { forMs: 20_000, heldMs: 20_000, bytesPerSecond: 1000, writers: ['other', 'one'] })
  one.isWanted = other.isWanted = () => false
  pacer.releaseUnwanted()
  await Promise.all(holds)
  await time.run(11_000)
  t.same([pacer.heldMs, pacer.evidence], [20_000, undefined])
})
