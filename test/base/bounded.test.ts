import t from 'tap'
import { SizedCache } from '../../src/base/bounded.ts'

t.test('a cache evicts the least recently used entries until their total size is within its capacity', async (t) => {
  const cache = new SizedCache<string, number>(10)
  const kept = () => [...'abcd'].filter((key) => cache.get(key) !== undefined).join('')
  cache.set('a', 1, 4)
  cache.set('b', 2, 4)
  cache.get('a')
  cache.set('c', 3, 4)
  t.equal(kept(), 'ac')
  cache.set('d', 4, 11)
  t.equal(kept(), 'd')
})
