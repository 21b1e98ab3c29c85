// In these scenarios the target of an action changes while the user looks at it. They also pass against Apache Kafka.
import assert from 'node:assert/strict'
import { eventually, scenario } from '../../lib/runner.js'

/** @param second another user's tab */
export function seenScenarios({ tab, second, shop, url }) {
  const { page, button, rows, sees, confirm } = tab
  const open = (path, query) => tab.open(url, path, query)
  const dialog = page.locator('dialog:not(.drawer)')
  const endOf = async (topic) => Number((await shop.admin.fetchTopicOffsets(topic))[0].high)
  const commit = (groupId, topic, offset) =>
    shop.admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: String(offset) }] })
  const committed = async (groupId, topic) =>
    Number((await shop.admin.fetchOffsets({ groupId, topics: [topic] }))[0].partitions[0].offset)
  const send = (topic, values) => shop.producer.send({ topic, messages: values.map((value) => ({ value })) })
  const numbered = (name, length) => Array.from({ length }, (_, at) => `${name}-${at}`)

  async function create(topic, values) {
    await eventually(`${topic} is created`, () => shop.admin.createTopics({ topics: [{ topic, numPartitions: 1 }] }))
    // A producer that has written to the former topic would continue its sequence.
    const producer = await shop.producerOf('filler')
    if (values.length > 0) await producer.send({ topic, messages: values.map((value) => ({ value })) })
    await producer.disconnect()
  }

  async function deleteInSecondTab(name, action, notification) {
    await second.open(url, 'topic', { name, tab: 'configuration' })
    await second.button(action).click()
    await second.confirm()
    await second.isTold(notification)
  }

  async function replace(name, values) {
    await deleteInSecondTab(name, 'Delete the topic', `Topic ${name} is deleted.`)
    await create(name, values)
  }

  scenario('seen: a replay refuses the record of a topic that was created again', async () => {
    await create('reborn', numbered('old', 3))
    await open('topic', { name: 'reborn' })
    await page.getByLabel('Select offset 1 of partition 0').check()
    await button('Replay 1 selected').click()
    await dialog.locator('[name=to]').waitFor()
    await replace('reborn', numbered('new', 3))
    await confirm()
    await sees('Topic reborn has been deleted and created again. Nothing was changed.', dialog)
    assert.equal(await endOf('reborn'), 3)
    await button('Cancel').click()
    await sees('new-1', rows('Records'))
    assert.equal(await page.getByText('selected').count(), 0)
    tab.assertNoFaults()
  })

  scenario('seen: the deletions spare a new topic, newer records, and a group that has moved', async () => {
    for (const [name, action] of Object.entries({ fated: 'Delete the topic', doomed: 'Delete all records' })) {
      await create(name, ['old'])
      await open('topic', { name, tab: 'configuration' })
      await button(action).click()
      await replace(name, ['new'])
      await confirm()
      await sees('has been deleted and created again', dialog)
      await button('Cancel').click()
    }
    await page.reload()
    await button('Delete all records').click()
    await send('doomed', ['newer'])
    await confirm()
    await tab.isTold('except for 1 newer offset')
    assert.equal((await shop.admin.fetchTopicOffsets('doomed'))[0].low, '1')
    await commit('leaving', 'doomed', 1)
    await open('group', { id: 'leaving' })
    await button('Delete').click()
    await commit('leaving', 'doomed', 2)
    await confirm()
    await sees('Group leaving has committed other offsets since.', dialog)
    await page.reload()
    await button('Delete').click()
    await confirm()
    await tab.isTold('Group leaving is deleted.')
    tab.assertNoFaults()
  })

  scenario(
    'seen: Abort spares the next transaction, and the page of a group names the one that blocks it',
    async () => {
      await create('tills', [])
      await commit('counting', 'tills', 0)
      const producer = await shop.producerOf('till', { transactionalId: 'till-1', transactionTimeout: 600_000 })
      const begin = async () => {
        const transaction = await producer.transaction()
        await transaction.send({ topic: 'tills', messages: [{ value: 'sale' }] })
        return transaction
      }
      const first = await begin()
      await open('transactions')
      await page.getByTitle('Abort the transaction of till-1').click()
      await first.commit()
      const next = await begin()
      await tab.refreshed('transactions')
      await confirm()
      await sees('This transaction has ended', dialog)
      await open('group', { id: 'counting' })
      await sees(/The transaction of till-1 has been open.*tills-0 from offset 2 on/)
      await next.commit()
      tab.assertNoFaults()
    },
  )

  scenario('seen: of two users who skip one record, the second is told, also through the same link', async () => {
    await create('claims', numbered('claim', 225))
    await commit('claiming', 'claims', 219)
    for (const each of [tab, second]) {
      await each.open(url, 'group', { id: 'claiming' })
      await each.page.locator('button[title^=Skip]').click()
      await each.page.getByLabel('Offset 219').check()
    }
    // This tab does not learn of the first skip before its own.
    await page.route('**/api/group?*', () => {})
    await second.confirm()
    await second.isTold('Group claiming skips offset 219 of claims-0.')
    await confirm()
    await sees('the group has moved from offset 219 to offset 220', dialog)
    await page.unrouteAll()
    await page.reload()
    await sees('Already skipped', dialog)
    assert(await dialog.locator('button[type=submit]').isDisabled())
    assert.equal(await committed('claiming', 'claims'), 220)
    await button('Cancel').click()
    tab.assertNoFaults()
  })

  scenario('seen: a reset shows a new preview when the consumer has moved on, and takes a pasted time', async () => {
    await create('ticks', numbered('tick', 265))
    const consumer = await shop.consume('ticking', 'ticking-1', 'ticks')
    await eventually('the first records are committed', async () => (await committed('ticking', 'ticks')) === 265)
    await open('group', { id: 'ticking' })
    await button('Reset offsets').click()
    await page.locator('select[name=to]').selectOption('shift')
    await page.locator('input[name=value]').fill('-2')
    await sees('263', rows('Preview'))
    const timestamp = Date.now() + 1001
    await shop.producer.send({
      topic: 'ticks',
      messages: numbered('tock', 24).map((value, at) => ({ value, timestamp: timestamp + at })),
    })
    await eventually('the others are committed', async () => (await committed('ticking', 'ticks')) === 289)
    await consumer.disconnect()
    await sees('287', rows('Preview'))
    await sees('this preview is new', dialog)
    await confirm()
    await tab.isTold('Reset the offsets of 1 partition.')
    assert.equal(await committed('ticking', 'ticks'), 287)
    await open('topic', { name: 'ticks' })
    const time = await rows('Records').filter({ hasText: 'tock-5' }).locator('.time').textContent()
    await open('group', { id: 'ticking' })
    await button('Reset offsets').click()
    await page.locator('select[name=to]').selectOption('time')
    await page.locator('input[name=value]').fill(time)
    await sees('270', rows('Preview'))
    await button('Cancel').click()
    tab.assertNoFaults()
  })

  scenario('seen: a list, live or not, notices that its topic was emptied or created again', async () => {
    for (const query of [{}, { live: 1 }]) {
      const name = `fleeting-${query.live ?? 0}`
      await create(name, numbered('first', 3))
      await open('topic', { name, ...query })
      await sees('first-2', rows('Records'))
      // The page sees no moment without the topic.
      await page.route(`**/api/topics/${name}{,/search}`, (route) => route.abort())
      await replace(name, numbered('second', 5))
      await page.unrouteAll()
      await sees('second-0', rows('Records'))
      assert.equal(await rows('Records').count(), 5)
      await deleteInSecondTab(name, 'Delete all records', 'are deleted')
      await sees(query.live ? 'Waiting for records…' : 'No records here.')
    }
    tab.assertNoFaults()
  })

  scenario('seen: a replay shows its progress, stops at Cancel and at Escape, and continues where it was', async () => {
    await create('letters', numbered('letter', 12))
    await open('topic', { name: 'letters' })
    await page.getByLabel('Select all').check()
    await button('Replay 12 selected').click()
    await dialog.locator('[name=to]').waitFor()
    const requests = []
    await page.route('**/replay', (route) => [4, 7].includes(requests.push(route)) || route.continue())
    for (const [written, stop] of [
      [4, () => button('Cancel').click()],
      [7, () => page.keyboard.press('Escape')],
    ]) {
      await confirm()
      await eventually('a write is under way', () => requests.length === written)
      await dialog.getByRole('progressbar').waitFor()
      await stop()
      await requests.at(-1).continue()
      await sees(
        `${written} of 12 records were written, and the others stay selected. The replay is cancelled.`,
        dialog,
      )
      assert.equal(await endOf('letters'), 12 + written)
    }
    await confirm()
    await tab.isTold('Written to letters: 12 records.')
    assert.equal(await endOf('letters'), 24)
    await page.unrouteAll()
    tab.assertNoFaults()
  })

  scenario('seen: a replay of one record whose answer is lost says that it may have been written', async () => {
    await create('echoes', ['once'])
    await open('topic', { name: 'echoes', record: '0:0' })
    await button('Replay').click()
    await dialog.locator('[name=to]').waitFor()
    await page.route('**/replay', (route) => route.fetch().then(() => route.abort()))
    await confirm()
    await sees('may have been written', dialog)
    assert.equal(await endOf('echoes'), 2)
    await page.unrouteAll()
    await button('Cancel').click()
    tab.assertNoFaults()
  })
}
