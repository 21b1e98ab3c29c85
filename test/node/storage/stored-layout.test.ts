import t from 'tap'
import { storedLayout } from '../../../src/node/storage/stored-layout.ts'

t.test('the file of a layout outweighs the directories, which stand in for a damaged one', async (t) => {
  const dir = t.testdir({ intact: { layout: '--brokers 3 --controllers 3\n' }, damaged: { layout: '--brok' } })
  t.strictSame(storedLayout(`${dir}/intact`, [1, 2]), { brokers: 3, controllers: 3 })
  t.strictSame(storedLayout(`${dir}/damaged`, [1, 3, 3001]), { brokers: 3, controllers: 2 })
  t.strictSame(storedLayout(`${dir}/damaged`, [1, 2]), { brokers: 2, controllers: 0 })
  t.equal(storedLayout(dir, [1, 1001, 2001, 3001]).controllers, 0, 'the nodes of --processes are brokers')
})
