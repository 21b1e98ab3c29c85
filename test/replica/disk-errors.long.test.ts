// Needs: own process
// Takes a broker's replicas through their life, and throws an error at each place that calls the disk.
import t from 'tap'
import { DiskError } from '../../src/base/disk.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { batch, World } from './world.ts'

const dirs = ['/a', '/b']

/** Returns a disk that calls `before` ahead of each of its methods, and of those of its files. */
function watched<T extends object>(target: T, before: (call: string) => void, path = ''): T {
  return new Proxy(target, {
    get(_, key) {
      const value = Reflect.get(target, key)
      if (typeof value !== 'function') return value
      const call = (...args: unknown[]) => {
        if (key !== 'close') before(`${String(key)} ${path || args[0]}`)
        const result = value.apply(target, args)
        return key === 'open' ? watched(result, before, String(args[0])) : result
      }
      return String(key).endsWith('Async') ? async (...args: unknown[]) => call(...args) : call
    },
  })
}

async function live(disk: MemoryDisk, isOver: () => boolean, begin: (step: string) => void): Promise<void> {
  begin('start')
  const w = await World.start({ disk, dirs })
  const steps = {
    create: () => w.createTopic('t', { replicas: [1, 2], isr: [1], config: { 'internal.segment.bytes': '200' } }),
    fetch: () => w.fetchOne(),
    search: () => w.listOne(1),
    produce: () => w.append([{ records: batch(100) }]),
    roll: () => w.append([{ records: batch(100) }]),
    move: () =>
      w.replicas.alterLogDirs([
        { topic: 't', partition: 0, dir: w.partition('t')?.log.dir.includes('a') ? '/b' : '/a' },
      ]),
    follow: () => w.change('t', 0, { leader: 2, isr: [1, 2] }),
    lead: () => w.change('t', 0, { leader: 1, isr: [1] }),
    add: () => w.createTopic('u'),
    delete: () => w.apply(w.deleteRecord('u')),
    wait: () => w.time.run(70_000),
    stop: () => {
      w.replicas.shutdown()
      return w.logs.shutdown()
    },
  }
  for (const [name, step] of Object.entries(steps)) {
    if (isOver()) return
    begin(name)
    const done = step()
    if (name === 'wait') await done
    else await w.time.run(100)
  }
}

/** Returns, for each kind of call, the errors that nothing handled after that call had thrown `error`. */
async function unhandledAfter(error: Error): Promise<Map<string, unknown[]>> {
  const filled = new MemoryDisk()
  await live(
    filled,
    () => false,
    () => {},
  )
  const outcomes = new Map<string, unknown[]>()
  for (let hasThrown = true; hasThrown;) {
    hasThrown = false
    let step = ''
    const unhandled: unknown[] = []
    const note = (thrown: unknown) => unhandled.push(thrown)
    const disk = watched(filled.copy(), (call) => {
      const kind = `${step}: ${call.replace(/[0-9a-f]{20,}|(?<=[\\/])[ab]\b/g, '*')}`
      if (hasThrown || outcomes.has(kind)) return
      hasThrown = true
      outcomes.set(kind, unhandled)
      throw error
    })
    process.on('unhandledRejection', note)
    await live(
      disk,
      () => unhandled.length > 0,
      (name) => {
        step = name
      },
    ).catch(note)
    await new Promise(setImmediate)
    process.off('unhandledRejection', note)
  }
  return outcomes
}

t.test('no failure of one of two disks stops a broker that is serving', async (t) => {
  for (const code of ['EIO', 'ENOSPC']) {
    const outcomes = await unhandledAfter(new DiskError(code, 'broken'))
    t.ok(outcomes.size > 100)
    t.strictSame(
      [...outcomes].flatMap(([kind, errors]) => errors.map((error) => `${kind}: ${error}`)),
      [],
      code,
    )
  }
})

t.test('a programming error is not taken for a failure of the disk', async (t) => {
  const bug = new TypeError('a bug')
  const outcomes = await unhandledAfter(bug)
  // Nothing waits for a flush in the background, so its errors are dropped.
  const inFlush = /^move|^(?:produce|roll|add).*(?:Async|snapshot|remove .*unsynced)/
  t.strictSame(
    [...outcomes].flatMap(([kind, errors]) => (errors.includes(bug) || inFlush.test(kind) ? [] : kind)),
    [],
  )
})
