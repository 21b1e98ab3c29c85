// Scenarios with kcat, which is librdkafka, and with a process of kafkajs. They share a broker whose clock they advance.
import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { eventually, scenario } from '../../lib/runner.js'
import { BINARY, consumed, startProgram } from './program.js'

const CRASHING = fileURLToPath(new URL('crashing-consumer.js', import.meta.url))

export function realClients(tab) {
  const { page, button, rows, sees, confirm } = tab
  const dialog = page.getByRole('dialog')
  let broker
  const start = async () => {
    broker ??= await startProgram('start', '--port', '0', '--console', '0', '--controls', '0')
  }
  const open = (path, query) => tab.open(broker.url, path, query)
  const api = async (path, body) => {
    const response = await fetch(`${broker.url}/api/${path}`, body && { method: 'POST', body: JSON.stringify(body) })
    assert(response.ok, path)
    return response.json()
  }
  const kcat = (args, input) => execFileSync('kcat', ['-q', '-b', broker.bootstrap, ...args], { input }).toString()
  const write = (topic, lines) => kcat(['-P', '-t', topic, '-K', '='], lines.join('\n'))
  const inGroup = (group, topic) => [
    '-X',
    'auto.offset.reset=earliest',
    '-X',
    'auto.commit.interval.ms=100',
    '-G',
    group,
    topic,
  ]
  const committed = async (id) => (await api(`group?id=${id}`)).partitions[0].committed

  scenario('clients: librdkafka hangs before its commit, and Skip drops no good record', async () => {
    await start()
    // Nothing reads the output of kcat, so it hangs at the large record, which it has already committed.
    write('mails', ['a=fine', 'b=fine', `c=${'bad '.repeat(200_000)}`, 'd=good', 'e=good'])
    const hanging = spawn('kcat', ['-u', '-b', broker.bootstrap, ...inGroup('mailing', 'mails')])
    try {
      await eventually('it has committed offset 3', async () => (await committed('mailing')) === 3)
      await api('controls/clock', { advance: '12m', keepSessions: true })
      await open('')
      const finding = page.getByRole('article').filter({ hasText: 'mailing' })
      await sees('stuck at or near offset 3 of mails-0', finding)
      await finding.getByRole('link', { name: /^Skip/ }).click()
      await dialog.getByLabel('Offset 2').check()
      await sees('already committed this record, so there is nothing to skip. Restart its consumer', dialog)
      assert(await dialog.locator('button[type=submit]').isDisabled())
      await button('Cancel').click()
    } finally {
      hanging.kill('SIGKILL')
    }
    assert.equal(kcat(['-e', ...inGroup('mailing', 'mails')]), 'good\ngood\n')
    tab.assertNoFaults()
  })

  scenario(
    'clients: kafkajs dies after its commit, and Skip names what it drops without waiting for the session',
    async () => {
      await start()
      write('bills', ['a=fine', 'b=fine'])
      kcat(['-e', ...inGroup('billing', 'bills')])
      write('bills', ['c=handled', 'd=handled', 'e=bad', 'f=good', 'g=last'])
      const serve = () =>
        spawnSync(process.execPath, [CRASHING, broker.bootstrap, 'billing', 'bills']).stdout.toString()
      assert.equal(serve(), '2\n3\n4\n')
      await open('group', { id: 'billing' })
      await page.locator('button[title^=Skip]').click()
      await rows('Records around the commit').filter({ hasText: 'bad' }).click()
      await sees('continues at offset 5, and will never get offsets 2–4', dialog)
      await tab.checkLooks('skip')
      await confirm()
      await tab.isTold('Group billing skips offsets 2–4 of bills-0.')
      assert.equal(serve(), '5\n6\n')
      tab.assertNoFaults()
    },
  )

  scenario('clients: Reset works while the session of a dead consumer lasts', async () => {
    await start()
    write('parcels', ['a=1', 'b=2'])
    const dying = spawn(
      'kcat',
      ['-b', broker.bootstrap, '-X', 'session.timeout.ms=290000', ...inGroup('packing', 'parcels')],
      { stdio: 'ignore' },
    )
    await eventually('it has committed', async () => (await committed('packing')) === 2).finally(() =>
      dying.kill('SIGKILL'),
    )
    await once(dying, 'exit')
    await open('group', { id: 'packing' })
    await button('Reset offsets').click()
    await sees('The group has members', dialog)
    await confirm()
    await tab.isTold('Reset the offsets of 1 partition.')
    assert.equal(await committed('packing'), 0)
    tab.assertNoFaults()
  })

  scenario('clients: a tombstone finds the partition in which librdkafka has put its key', async () => {
    await start()
    await api('topics', { name: 'users', partitions: 6, configs: { 'cleanup.policy': 'compact' } })
    write('users', ['ada=1'])
    const [{ partition }] = consumed(broker.bootstrap, 'users')
    await open('topic', { name: 'users' })
    await button('Produce').click()
    await dialog.locator('[name=key]').fill('ada')
    await dialog.getByLabel('Tombstone').check()
    await sees(new RegExp(`goes to partition \\d, but records with this key lie in partition ${partition}`), dialog)
    await tab.checkLooks('placement')
    await button(`Use partition ${partition}`).click()
    await sees(`The record goes to partition ${partition}.`, dialog)
    await confirm()
    await tab.isTold(`Written to users, partition ${partition}, offset 1.`)
    tab.assertNoFaults()
  })

  scenario('clients: Flow gives the writes of one kcat to no group of another', async () => {
    await start()
    write('inbox', ['a=1'])
    kcat(['-e', ...inGroup('reading', 'inbox')])
    // The consumer's topic was written under another id, so that only the default id tells the two programs apart.
    await api('topics', { name: 'quiet' })
    await api('topics/quiet/records', { record: { value: 'x' } })
    kcat(['-e', ...inGroup('listening', 'quiet')])
    await open('flow', { q: 'listening' })
    await page.getByRole('link', { name: 'group listening' }).waitFor()
    await page.getByRole('link', { name: 'client rdkafka' }).waitFor()
    tab.assertNoFaults()
  })

  scenario('clients: a changed word keeps the line ends of its text', async () => {
    await start()
    await api('topics', { name: 'letters' })
    await api('topics/letters/records', { record: { value: 'Dear Ada,\r\nall is well.\r\n' } })
    await open('topic', { name: 'letters', record: '0:0' })
    await button('Edit and produce').click()
    const value = page.locator('textarea[name=value]')
    await value.fill((await value.inputValue()).replace('Ada', 'Bob'))
    await confirm()
    await tab.isTold('Written to letters')
    assert.equal(consumed(broker.bootstrap, 'letters')[1].value, 'Dear Bob,\r\nall is well.\r\n')
    tab.assertNoFaults()
  })

  scenario('latest: a download after a compaction fails, and is complete from the new list', async () => {
    await start()
    await api('topics', { name: 'levels', configs: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0 } })
    const levels = (length, value) => Array.from({ length }, (_, at) => `key-${at}=${value}`)
    write('levels', levels(500, 'old'))
    await open('topic', { name: 'levels', latest: 1 })
    await sees('50 of 500 keys')
    write('levels', levels(200, 'new'))
    await api('controls/clock', { advance: '8d' })
    write('levels', ['key-0=new'])
    await api('controls/clock', { advance: '1m' })
    assert(consumed(broker.bootstrap, 'levels').length < 700, 'the topic is compacted')
    await button('Download all').click()
    await sees('Nothing was downloaded. The topic has changed since the search')
    await sees('new', rows('Records'))
    await tab.checkLooks('outdated')
    const [saved] = await Promise.all([page.waitForEvent('download'), button('Download all').click()])
    assert.equal(
      readFileSync(await saved.path(), 'utf8')
        .trim()
        .split('\n').length,
      500,
    )
    tab.assertNoFaults()
  })

  scenario('latest: a compacted topic shows one record for each key, with search, columns and download', async () => {
    await start()
    await api('topics', { name: 'stock', partitions: 3, configs: { 'cleanup.policy': 'compact' } })
    const item = (key, count, partition) =>
      JSON.stringify({ key, value: count === null ? null : `{"count":${count}}`, partition })
    const items = [
      item('lamp', 1, 0),
      item('desk', 7, 1),
      item('sofa', 2, 2),
      item('lamp', 3, 0),
      item('sofa', null, 2),
      item('desk', 9, 2),
    ]
    execFileSync(process.execPath, [BINARY, 'produce', 'stock', '--json', '-b', broker.bootstrap], {
      input: items.join('\n'),
    })
    await open('topic', { name: 'stock', columns: 'count' })
    await page.getByRole('switch', { name: 'Latest for each key' }).click()
    await sees('3 of 3 keys')
    await sees('1 key lies in several partitions')
    await sees('key also in partition 2', rows('Records').filter({ hasText: '{"count":7}' }))
    assert.deepEqual((await rows('Records').locator('td.header').allInnerTexts()).sort(), ['3', '7', '9'])
    await tab.checkLooks('latest')
    await page.getByLabel('Where').fill('count < 5')
    await page.keyboard.press('Enter')
    await sees('1 of 3 keys')
    const [saved] = await Promise.all([page.waitForEvent('download'), button('Download 1').click()])
    assert.equal(JSON.parse(readFileSync(await saved.path(), 'utf8')).value, '{"count":3}')
    await open('topic', { name: 'stock', tab: 'configuration' })
    await broker.stop()
    tab.assertNoFaults()
  })
}
