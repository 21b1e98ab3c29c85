// In these scenarios a topic changes under a list of its records. They also pass against Apache Kafka.
import assert from 'node:assert/strict'
import { scenario } from '../../lib/runner.js'

const LATEST = { name: 'Latest for each key' }

export function momentScenarios({ tab, second, shop, url }) {
  const { page, button, rows, sees, confirm } = tab
  const open = (path, query) => tab.open(url, path, query)

  scenario('moments: the count and the open record go with the records that another tab deletes', async () => {
    await shop.createTopic('drops', 1)
    const messages = Array.from({ length: 300 }, (_, at) => ({ value: `drop-${at}` }))
    await shop.producer.send({ topic: 'drops', messages })
    await open('topic', { name: 'drops' })
    await button('Count all').click()
    await sees('300 records in all.')
    await rows('Records').first().click()
    await sees('drop-299', page.getByRole('dialog'))
    await second.open(url, 'topic', { name: 'drops', tab: 'configuration' })
    await second.button('Delete all records').click()
    await second.confirm()
    await sees('has no record at offset 299', page.getByRole('dialog'))
    await sees('No records here.')
    assert.doesNotMatch(await page.locator('main').textContent(), /in all|drop-299|transaction markers/)
    await page.keyboard.press('Escape')
    tab.assertNoFaults()
  })

  scenario('moments: a tombstone behind an open transaction is announced in the latest view', async () => {
    await shop.createTopic('tariffs', 1, { 'cleanup.policy': 'compact' })
    await shop.producer.send({ topic: 'tariffs', messages: [{ key: 'lamp', value: '1' }] })
    const producer = await shop.producerOf('pricing', { transactionalId: 'pricing', transactionTimeout: 600_000 })
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'tariffs', messages: [{ key: 'desk', value: '2' }] })
    await open('topic', { name: 'tariffs', latest: 1, record: '0:0' })
    await button('Edit and produce').click()
    await page.getByLabel('Tombstone').check()
    await confirm()
    await tab.isTold('Written to tariffs')
    await sees(/This view may be outdated.*pricing/)
    await transaction.abort()
    await open('topic', { name: 'tariffs', tab: 'configuration' })
    await sees('first add delete to the cleanup.policy')
    assert.equal(await button('Delete all records').count(), 0)
    tab.assertNoFaults()
  })

  scenario('moments: a topic that becomes compacted gets the switch for the latest view', async () => {
    await shop.createTopic('tables', 1)
    const configs = page.waitForResponse('**/tables/configs')
    await open('topic', { name: 'tables' })
    await configs
    assert.equal(await page.getByRole('switch', LATEST).count(), 0)
    const body = JSON.stringify({ name: 'cleanup.policy', value: 'compact' })
    assert((await fetch(`${url}/api/topics/tables/configs`, { method: 'POST', body })).ok)
    await page.getByRole('switch', LATEST).waitFor()
    tab.assertNoFaults()
  })
}
