import assert from 'node:assert/strict'
import { SharedNode } from '../../comparisons/apache/node.js'
import { run, scenario } from '../../lib/runner.js'
import { anyKafka } from './any-kafka.js'
import { DEADLINE_MS, openTab } from './browser.js'
import { momentScenarios } from './moments.js'
import { startProgram } from './program.js'
import { seenScenarios } from './seen.js'
import { Shop } from './shop.js'
import { typedScenarios } from './typed.js'
import { uncommittedScenarios } from './uncommitted.js'

const node = await SharedNode.create({ 'transaction.state.log.num.partitions': 1 })
await node.format('apache')
await node.start('apache')
const { bootstrap } = node
const [{ url }, tab, second, shop] = await Promise.all([
  startProgram('console', '--bootstrap-server', bootstrap, '--port', '0'),
  openTab(),
  openTab(),
  Shop.open({ bootstrap }),
])

anyKafka({ tab, shop, url, bootstrap })
seenScenarios({ tab, second, shop, url })
typedScenarios({ tab, shop, url, bootstrap })
momentScenarios({ tab, second, shop, url })
uncommittedScenarios({ tab, shop, url, bootstrap })

scenario('the other pages show what the protocol tells', async () => {
  const { page, rows, sees } = tab
  await tab.open(url, 'cluster')
  await sees('broker, active controller', rows('Nodes'))
  await tab.open(url, 'topic', { name: 'orders', tab: 'partitions' })
  const [{ high }] = (await shop.admin.fetchTopicOffsets('orders')).filter(({ partition }) => partition === 0)
  await sees(high, page.locator('.replicas').first())
  for (const path of ['', 'clients', 'access', 'schemas', 'controls']) {
    await tab.open(url, path)
    assert.equal(await page.getByRole('alert').count(), 0, path)
  }
  tab.assertNoFaults()
})

scenario('the flow has groups and lag without a journal, and a trace has no writers', async () => {
  const { page, sees } = tab
  await shop.commit('archive', 100)
  await tab.open(url, 'flow', { q: 'archive' })
  await page.getByRole('link', { name: 'group archive' }).waitFor()
  await sees(/^lag \d+$/)
  await sees('No journal could be read.')
  await tab.open(url, 'trace', { key: 'order-1' })
  await sees('writer unknown')
  await sees('archive: committed')
  tab.assertNoFaults()
})

scenario('Apache Kafka stops cleanly', () => shop.close().then(() => node.remove()))

await run('console of Apache Kafka', { ownNodes: true, deadlineMs: DEADLINE_MS })
