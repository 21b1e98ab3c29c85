import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import type { Socket } from '../../../src/base/network.ts'
import { KillableSystem } from '../../../src/entry/library/killable-system.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'

t.test('killing a node stops the timers that the node has set, and no other timers', async (t) => {
  const world = createMemorySystem(1)
  const killable = new KillableSystem(world)
  const ran: string[] = []
  killable.timers.after(10, () => ran.push('dead'))
  killable.timers.soon(() => ran.push('dead too'))
  world.timers.after(10, () => ran.push('alive'))
  killable.kill()
  killable.timers.after(1, () => ran.push('set after death'))
  await world.time.run(20)
  t.same(ran, ['alive'])
})

t.test('a kill cancels the pending timers of a node, so that they do not keep the node in memory', async (t) => {
  const world = createMemorySystem(1)
  const cancelled: number[] = []
  const after = (delayMs: number, task: () => void) => {
    world.timers.after(delayMs, task)
    return { cancel: () => void cancelled.push(delayMs) }
  }
  const killable = new KillableSystem({ ...world, timers: { after, soon: () => {} } })
  killable.timers.after(1, () => {})
  killable.timers.after(100, () => {}).cancel()
  killable.timers.after(600_000, () => {})
  await world.time.run(10)
  killable.kill()
  t.same(cancelled, [100, 600_000], 'the kill cancels only the timer that is still pending')
})

t.test(
  'after a node is killed its peers see their connections close, and the node gets no socket events',
  async (t) => {
    const world = createMemorySystem(2)
    const killable = new KillableSystem({ ...world, network: world.wires.host('killable') })
    const seen: string[] = []
    const listening = await killable.network.listen({ host: '', port: 9 }, (socket: Socket) =>
      socket.handle({
        onData: () => seen.push('server data'),
        onDrain: () => {},
        onClose: () => seen.push('server close'),
      }),
    )
    t.equal(listening.bound.port, 9)
    const connecting = world.wires.host('peer').connect({ host: 'killable', port: 9 }, { timeoutMs: 100 })
    await world.time.run(1)
    const client = await connecting
    client.handle({ onData: () => {}, onDrain: () => {}, onClose: () => seen.push('client close') })
    client.write([Buffer.from('x')])
    await world.time.run(1)
    killable.kill()
    client.write([Buffer.from('y')])
    await world.time.run(1)
    t.same(seen, ['server data', 'client close'])
    const again = world.wires.host('peer').connect({ host: 'killable', port: 9 }, { timeoutMs: 100 })
    const refused = t.rejects(again, { code: 'ECONNREFUSED' })
    await world.time.run(200)
    await refused
  },
)

t.test(
  'after a node is killed its files keep their content, its open files are unusable, and its locks are free',
  async (t) => {
    const world = createMemorySystem(3)
    const killable = new KillableSystem(world)
    killable.disk.makeDir('/d')
    killable.disk.lock('/d/.lock')
    const file = killable.disk.open('/d/f', { create: true })
    file.write(0, [Buffer.from('kept')])
    killable.kill()
    t.throws(() => file.write(0, [Buffer.from('lost')]), DiskError)
    t.throws(() => killable.disk.exists('/d/f'), { code: 'EKILLED' })
    t.equal(world.disk.readFile('/d/f').toString(), 'kept')
    t.doesNotThrow(() => world.disk.lock('/d/.lock').release())
  },
)
