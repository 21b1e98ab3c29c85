import { existsSync, readdirSync, renameSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { DirectoryStore } from '../../../../src/base/system/object-stores/directory-store.ts'
import { ManualTime } from '../../../../src/testing/manual-time.ts'
import { MemoryBucket } from '../../../../src/testing/memory-object-store.ts'
import { checkContract, listed } from './contract.ts'

t.test('a directory and the store in memory keep the contract, and no file or folder is left', async (t) => {
  const root = join(t.testdir(), 'not/yet')
  await checkContract(new DirectoryStore(root), 100)
  await checkContract(new MemoryBucket().open(new ManualTime()), 100)
  t.same(readdirSync(root), [])
})

t.test('an upload that a kill interrupts is no object, and deleting its key removes its file', async (t) => {
  const root = t.testdir()
  const [killed, next] = [new DirectoryStore(root), new DirectoryStore(root)]
  function* content() {
    yield Buffer.from('half')
    killed.close()
  }
  await t.rejects(killed.put('a/b', content()), { code: 'closed' })
  t.same([await listed(next), readdirSync(join(root, 'a')).length], [[], 1])
  await next.delete('a/b')
  t.same(readdirSync(root), [])
})

t.test(
  'a listing has the successor of an object that is replaced meanwhile, as the lease of a cluster is',
  async (t) => {
    const store = new DirectoryStore(t.testdir())
    for (const key of ['f/a', 'f/b1']) await store.put(key, [])
    const keys = []
    for await (const { key } of store.list('f/')) {
      keys.push(key)
      if (key !== 'f/a') continue
      await store.put('f/b2', [])
      await store.delete('f/b1')
    }
    t.same(keys, ['f/a', 'f/b2'])
  },
)

t.test('a directory that disappears is down, and neither empty nor created again', async (t) => {
  const dataDir = t.testdir()
  const root = join(dataDir, 'mounted')
  const store = new DirectoryStore(root, [dataDir])
  await store.put('a/b', [Buffer.from('x')])
  renameSync(root, `${root}-away`)
  for (const use of [
    () => store.put('c', []),
    () => store.get('a/b', 1),
    () => listed(store),
    () => store.delete('a/b'),
  ])
    await t.rejects<unknown>(use(), { code: 'unavailable', message: /has disappeared/ })
  await t.rejects(new DirectoryStore(root, [dataDir]).put('c', []), /has disappeared/, 'after a restart too')
  t.notOk(existsSync(root))
  renameSync(`${root}-away`, root)
  t.same(await listed(store), ['a/b 1'])
})

t.test('two writers of one key both succeed, and the object is always that of one of them', async (t) => {
  const root = t.testdir()
  const stores = [new DirectoryStore(root), new DirectoryStore(root)]
  const contents = ['aaaaaaaa', 'bb']
  const found = new Set<string>()
  for (let round = 0; round < 20; round++) {
    const write = async (store: DirectoryStore, at: number) => {
      await store.put(
        'a/b',
        [...contents[at]!.matchAll(/../g)].map(([part]) => Buffer.from(part)),
      )
      found.add(String(await store.get('a/b', 100)))
    }
    await Promise.all(stores.map(write))
  }
  t.same(
    [...found].filter((one) => !contents.includes(one)),
    [],
  )
  t.same(readdirSync(join(root, 'a')), ['b'])
})

t.test('a write removes the files of long interrupted writes of its key, and keeps those that may go on', async (t) => {
  const root = t.testdir({ 'a.parts.uploading': { old: 'half', recent: 'half' } })
  const [store, uploads] = [new DirectoryStore(root), join(root, 'a.parts.uploading')]
  const age = (name: string) => utimesSync(join(uploads, name), new Date('2020-01-01'), new Date('2020-01-01'))
  age('old')
  await store.put('a', [])
  t.same(readdirSync(uploads), ['recent'])
  age('recent')
  await store.put('a', [])
  t.same(readdirSync(root), ['a'])
})
