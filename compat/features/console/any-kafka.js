// These scenarios for the web console use only the Kafka protocol, so they also pass against Apache Kafka.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { eventually, scenario } from '../../lib/runner.js'
import { BINARY } from './program.js'
import { ORDERS, order } from './shop.js'

/**
 * Declares the console scenarios that work with any Kafka cluster. They use a browser tab, the sample shop application,
 * the console's URL and the cluster's bootstrap address.
 */
export function anyKafka({ tab, shop, url, bootstrap }) {
  const { page, button, rows, sees } = tab
  const open = (path, query) => tab.open(url, path, query)
  const field = (label) => page.getByLabel(label, { exact: true }).last()
  const hasRows = (table, count) =>
    eventually(`${count} rows in ${table}`, async () => (await rows(table).count()) === count)
  const committed = async (groupId, topic = 'orders') =>
    (await shop.admin.fetchOffsets({ groupId, topics: [topic] }))[0].partitions
      .sort((one, other) => one.partition - other.partition)
      .map(({ offset }) => offset)
  const odradek = (args, input) =>
    execFileSync(process.execPath, [BINARY, ...args, '-b', bootstrap], { input }).toString()

  scenario('topics: create, configure, produce, empty, delete', async () => {
    await open('topics')
    await sees(String(ORDERS), rows('Topics').filter({ hasText: 'orders' }))
    await button('Create topic').click()
    await field('Name').fill('no spaces')
    await button('Create').click()
    await sees('INVALID_TOPIC_EXCEPTION')
    await field('Name').fill('notes')
    await field('Partitions').fill('2')
    await button('Create').click()
    await sees('No records here.')
    await button('Produce').click()
    await page.locator('textarea[name=value]').fill('{"big":12345678901234567890}')
    await page.locator('form button[type=submit]', { hasText: 'Produce' }).click()
    await sees('12345678901234567890', rows('Records'))
    await page.getByRole('link', { name: 'Configuration' }).click()
    await page.getByTitle('Change retention.ms').click()
    await field('Value').fill('7200000')
    await page.keyboard.press('Enter')
    await sees('2 h', rows('Configuration').filter({ hasText: 'set here' }))
    await page.getByRole('link', { name: 'Partitions' }).click()
    await hasRows('Partitions', 2)
    const confirmed = async (action) => {
      await page.getByRole('link', { name: 'Configuration' }).click()
      await button(action).click()
      await page.getByRole('dialog').getByRole('button', { name: action }).click()
    }
    await confirmed('Delete all records')
    await tab.isTold('All records of notes are deleted.')
    await page.getByRole('link', { name: 'Records' }).click()
    await sees('No records here.')
    await confirmed('Delete the topic')
    await tab.isTold('Topic notes is deleted.')
    await eventually('notes is gone', async () => !(await shop.admin.listTopics()).includes('notes'))
    tab.assertNoFaults()
  })

  scenario('records: find one by key, with the keyboard, replay it, and download both', async () => {
    await open('topic', { name: 'orders' })
    await sees(`order-${ORDERS - 1}`, rows('Records').first())
    await field('Key is').fill('order-42')
    await page.keyboard.press('Enter')
    await sees(`1 record; searched all ${ORDERS} offsets`)
    await rows('Records').getByRole('link').press('Enter')
    await sees('"Berlin"', page.getByRole('region', { name: 'Value' }))
    await sees('checkout', rows('Headers'))
    await page.reload()
    await button('Replay').click()
    assert.equal(await page.locator('select[name=to]:focus').inputValue(), 'orders')
    await page.locator('dialog button[type=submit]:enabled').press('Enter')
    await tab.isTold('Written to orders')
    await hasRows('Records', 2)
    const [saved] = await Promise.all([page.waitForEvent('download'), button('Download 2').click()])
    const lines = readFileSync(await saved.path(), 'utf8')
    const [first, again] = lines.trim().split('\n').map(JSON.parse)
    assert.equal(first.value, order(42).value)
    assert.deepEqual([again.value, again.headers, again.partition], [first.value, first.headers, first.partition])
    await shop.admin.createTopics({ topics: [{ topic: 'copies', numPartitions: 3 }] })
    odradek(['produce', 'copies', '--json'], lines)
    await open('topic', { name: 'copies', text: 'bERLIN' })
    await hasRows('Records', 2)
    tab.assertNoFaults()
  })

  scenario('records: from an offset, page by page, and live', async () => {
    await open('topic', { name: 'orders', from: 'offset', at: 7, partition: 1 })
    assert.equal(await rows('Records').first().getByRole('link').textContent(), '7')
    await button('Show more').click()
    await hasRows('Records', 100)
    assert.equal(await rows('Records').last().getByRole('link').textContent(), '106')
    await page.getByRole('switch', { name: 'Live' }).click()
    await hasRows('Records', 50)
    await shop.producer.send({ topic: 'orders', messages: [{ ...order(9001), partition: 1 }] })
    await sees('order-9001', rows('Records').first())
    tab.assertNoFaults()
  })

  scenario('transactions: an open one is shown and aborted, and its record is marked', async () => {
    await (await shop.pay('payments-1', 'settled')).commit()
    // The broker writes the transaction marker after responding to the commit. So wait until a partition has the end
    // offset 2: one record plus the marker.
    const ends = async () => (await shop.admin.fetchTopicOffsets('payments')).map(({ high }) => high)
    await eventually('the marker is written', async () => (await ends()).includes('2'))
    await shop.pay('payments-2', 'forgotten')
    await open('topic', { name: 'payments' })
    await sees('not yet stable', rows('Records').filter({ hasText: 'forgotten' }))
    await open('transactions')
    await sees('1 record from offset 2', rows('Open transactions'))
    await button('Abort').click()
    await page.locator('form button[type=submit]').click()
    await sees('No transaction is open.')
    await open('topic', { name: 'payments' })
    await sees('aborted', rows('Records').filter({ hasText: 'forgotten' }))
    assert.doesNotMatch(await rows('Records').filter({ hasText: 'settled' }).textContent(), /aborted|stable/)
    tab.assertNoFaults()
  })

  scenario('groups: members, lag, and a reset with its preview', async () => {
    await Promise.all([shop.consume('billing', 'billing-1'), shop.commit('reports', 100)])
    await open('group', { id: 'billing' })
    await sees('orders 0–2', rows('Members').filter({ hasText: 'billing-1' }))
    const ends = await shop.admin.fetchTopicOffsets('orders')
    const lag = ends.reduce((sum, { high }) => sum + Number(high) - 100, 0)
    await open('groups')
    await sees(String(lag), rows('Groups').filter({ hasText: 'reports' }))
    await page.getByRole('link', { name: 'reports' }).click()
    await button('Reset offsets').click()
    await sees('reads 100 again', rows('Preview'))
    await page.locator('select[name=to]').selectOption('shift')
    await page.locator('input[name=value]').fill('-30')
    await sees('reads 30 again', rows('Preview'))
    assert.deepEqual(await committed('reports'), ['100', '100', '100'])
    await button('Reset').click()
    await tab.isTold('Reset the offsets of 3 partitions.')
    assert.deepEqual(await committed('reports'), ['70', '70', '70'])
    await button('Reset offsets').click()
    await page.locator('select[name=partition]').selectOption('2')
    await hasRows('Preview', 1)
    await button('Reset').click()
    await tab.isTold('Reset the offsets of 1 partition.')
    assert.deepEqual(await committed('reports'), ['70', '70', '0'])
    tab.assertNoFaults()
  })

  scenario('groups: a bad record is skipped in one partition, and the consumer gets past it', async () => {
    await shop.admin.createTopics({ topics: [{ topic: 'invoices', numPartitions: 2 }] })
    const messages = [
      ['bad', 1],
      ['after', 1],
      ['other', 0],
    ].map(([value, partition]) => ({ value, partition }))
    await shop.producer.send({ topic: 'invoices', messages })
    const partitions = [0, 1].map((partition) => ({ partition, offset: '0' }))
    await shop.admin.setOffsets({ groupId: 'invoicing', topic: 'invoices', partitions })
    // This consumer never commits an offset, so the group is stuck as if the consumer's message handler kept failing.
    const stuck = await shop.consume('invoicing', 'invoicing-1', 'invoices', { autoCommit: false })
    await open('group', { id: 'invoicing' })
    await sees('invoicing-1', rows('Partitions'))
    // This is the link of that finding.
    await open('group', { id: 'invoicing', skip: 'invoices:1:0' })
    const dialog = page.getByRole('dialog')
    const skip = dialog.getByRole('button', { name: 'Skip this record' })
    await sees('bad', dialog)
    await sees('Stop its consumers', dialog)
    assert(await skip.isDisabled(), 'no record is chosen')
    await dialog.getByLabel('Offset 0').check()
    await skip.click()
    await sees('Group invoicing has members', dialog)
    assert.deepEqual(await tab.violations(), [])
    await stuck.disconnect()
    await button('Cancel').click()
    await page.getByTitle('Skip a record of invoices-1').click()
    await dialog.getByLabel('Offset 0').check()
    await skip.click()
    await tab.isTold('Group invoicing skips offset 0 of invoices-1.')
    assert.deepEqual(await committed('invoicing', 'invoices'), ['0', '1'])
    const read = []
    const eachMessage = async ({ message }) => read.push(String(message.value))
    await shop.consume('invoicing', 'invoicing-2', 'invoices', { eachBatch: undefined, eachMessage })
    await eventually('the other records are read', () => read.length === 2)
    assert.deepEqual(read.sort(), ['after', 'other'])
    tab.assertNoFaults()
  })
}
