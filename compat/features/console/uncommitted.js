// Scenarios for partitions in which a group has no commit. They also pass against Apache Kafka.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { scenario } from '../../lib/runner.js'
import { BINARY } from './program.js'

export function uncommittedScenarios({ tab, shop, url, bootstrap }) {
  const { page, button, rows, sees, confirm } = tab
  const open = (path, query) => tab.open(url, path, query)
  const dialog = page.getByRole('dialog')
  const send = (topic, partition, length) =>
    shop.producer.send({ topic, messages: Array.from({ length }, (_, at) => ({ value: `${topic}-${at}`, partition })) })
  const commit = (groupId, topic, offset) =>
    shop.admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: String(offset) }] })
  const committed = async (groupId, topic) =>
    (await shop.admin.fetchOffsets({ groupId, topics: [topic] }))[0].partitions
      .sort((one, other) => one.partition - other.partition)
      .map(({ offset }) => Number(offset))

  scenario(
    'uncommitted: a consumer of librdkafka that fails before its first commit gets past the record',
    async () => {
      await shop.createTopic('jobs', 1)
      await send('jobs', 0, 10)
      const options = ['-q', '-u', '-b', bootstrap, '-X', 'auto.offset.reset=earliest']
      // It commits neither while it runs nor when it ends.
      const never = ['enable.auto.offset.store=false', 'enable.auto.commit=false'].flatMap((one) => ['-X', one])
      const failing = spawn('kcat', [...options, ...never, '-G', 'working', 'jobs'])
      try {
        await once(failing.stdout, 'data')
        await open('group', { id: 'working' })
        await page.getByTitle('Skip a record of jobs-0').waitFor()
      } finally {
        failing.kill()
      }
      await sees('The group has no offsets and no assignment.')
      await button('Reset offsets').click()
      await dialog.locator('[name=topic]').selectOption('jobs')
      await sees('begins here', rows('Preview'))
      await button('Cancel').click()
      await page.getByLabel('Also show the topic').selectOption('jobs')
      await page.getByTitle('Skip a record of jobs-0').click()
      await dialog.getByLabel('Offset 7').check()
      await confirm()
      await tab.isTold('Group working skips offsets 0–7 of jobs-0.')
      assert.equal(execFileSync('kcat', [...options, '-e', '-G', 'working', 'jobs']).toString(), 'jobs-8\njobs-9\n')
      tab.assertNoFaults()
    },
  )

  scenario('uncommitted: a stopped group shows the partition that it has not begun, with an unknown lag', async () => {
    await shop.createTopic('tasks', 3)
    await Promise.all([send('tasks', 0, 2), send('tasks', 1, 2), send('tasks', 2, 2)])
    await shop.admin.deleteTopicRecords({ topic: 'tasks', partitions: [{ partition: 2, offset: '2' }] })
    await commit('tasking', 'tasks', 2)
    await open('groups')
    await sees('unknown', rows('Groups').filter({ hasText: 'tasking' }))
    await open('')
    await sees(/Group tasking has no commit for records of tasks/)
    const described = execFileSync(process.execPath, [BINARY, 'groups', 'describe', 'tasking', '-b', bootstrap])
    assert.match(described.toString(), /tasks +1 +- +2 +- .*The lag is unknown in 1 partition /s)
    await open('group', { id: 'tasking' })
    assert.equal(await rows('Partitions').count(), 3)
    assert.equal(await rows('Partitions').filter({ hasText: 'unknown' }).count(), 1, 'nothing waits in the empty one')
    await tab.checkLooks('group-unknown')
    await page.getByTitle('Skip a record of tasks-1').click()
    await dialog.getByLabel('Offset 0').check()
    await confirm()
    await tab.isTold('Group tasking skips offset 0 of tasks-1.')
    assert.deepEqual(await committed('tasking', 'tasks'), [2, 1, -1])
    tab.assertNoFaults()
  })

  scenario('uncommitted: a group that is reset beyond an open transaction names it', async () => {
    await shop.createTopic('sales', 1)
    await send('sales', 0, 11)
    const producer = await shop.producerOf('selling', { transactionalId: 'selling', transactionTimeout: 600_000 })
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'sales', messages: [{ value: 'open' }] })
    await commit('summing', 'sales', 0)
    await open('group', { id: 'summing' })
    await button('Reset offsets').click()
    await dialog.locator('[name=to]').selectOption('latest')
    await sees('skips 12', rows('Preview'))
    await confirm()
    await tab.isTold('Reset the offsets of 1 partition.')
    await page.reload()
    await sees(/The transaction of selling has been open.*sales-0 from offset 11 on/).finally(() => transaction.abort())
    tab.assertNoFaults()
  })
}
