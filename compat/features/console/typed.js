// In these scenarios a form must write what the user has meant, to the partition of its key.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { scenario } from '../../lib/runner.js'
import { consumed, startProgram } from './program.js'
import { register } from './shop.js'

const KEYS = ['ada', 'bob', 'cyd', 'dan', 'eve', 'fay']
const TICKET = JSON.stringify({ type: 'record', name: 'Ticket', fields: [{ name: 'seat', type: 'string' }] })

export function typedScenarios({ tab, shop, url, bootstrap, registryUrl }) {
  const { page, button, sees, confirm } = tab
  const open = (path, query) => tab.open(url, path, query)
  const dialog = page.locator('dialog:not(.drawer)')
  const field = (name) => dialog.locator(`[name=${name}]`)

  scenario('typed: a replay warns of keys that librdkafka has put elsewhere, and can follow them', async () => {
    await Promise.all([shop.createTopic('members', 6), shop.createTopic('members.dlq', 1)])
    const input = KEYS.map((key) => `${key}=first`).join('\n')
    execFileSync('kcat', ['-q', '-b', bootstrap, '-P', '-t', 'members', '-K', '='], { input })
    await shop.producer.send({ topic: 'members.dlq', messages: KEYS.map((key) => ({ key, value: 'again' })) })
    await open('topic', { name: 'members.dlq' })
    await page.getByLabel('Select all').check()
    await button('Replay 6 selected').click()
    await sees(/For \d of 6 records, records with the same key lie in another partition/, dialog)
    await tab.checkLooks('replay-placement')
    await button('Use the partitions of the keys').click()
    await confirm()
    await tab.isTold('Written to members: 6 records.')
    assert.equal(new Set(consumed(bootstrap, 'members').map(({ key, partition }) => `${key} ${partition}`)).size, 6)
    tab.assertNoFaults()
  })

  scenario('typed: the partition of one record is not that of the next', async () => {
    await shop.createTopic('seats', 6)
    await open('topic', { name: 'seats' })
    await button('Produce').click()
    await field('key').fill('a')
    await field('partition').fill('5')
    await confirm()
    await tab.isTold('Written to seats, partition 5')
    await button('Produce').click()
    await field('key').fill('b')
    await confirm()
    await tab.isTold('Written to seats, partition 2')
    tab.assertNoFaults()
  })

  scenario('typed: both forms take a number and a duration, and an error is in sight in a low window', async () => {
    await open('topics', { q: 'daily' })
    await button('Create topic').click()
    await field('name').fill('daily')
    await field('retention').fill('soon')
    const { width, height } = page.viewportSize()
    await page.setViewportSize({ width, height: 320 })
    await field('name').press('Enter')
    const { y } = await dialog.getByRole('alert').boundingBox()
    await page.setViewportSize({ width, height })
    assert(y < 300, `the error is at ${y}`)
    await field('retention').fill('7')
    await confirm()
    await sees('Retention 7: add the unit', dialog)
    await field('retention').fill('86400000')
    await confirm()
    await tab.isTold('Topic daily is created.')
    await open('topic', { name: 'daily', tab: 'configuration', q: 'retention.ms' })
    await page.getByTitle('Change retention.ms').click()
    await field('value').fill('2 days')
    await confirm()
    await sees('172800000', tab.rows('Configuration'))
    tab.assertNoFaults()
  })

  scenario('typed: an error lies above the open record', async () => {
    await open('topic', { name: 'orders', record: '0:0' })
    await page.route('**/download', (route) => route.fulfill({ status: 500, json: { error: 'The disk is slow.' } }))
    await page.locator('dialog.drawer').getByRole('button', { name: 'Download' }).click()
    await tab.isTold('The disk is slow.')
    await page.unrouteAll()
    // Only the top layer lies above a modal dialog, which makes the rest inert for any test by the pointer.
    assert.equal(await page.locator('.toasts :popover-open').count(), 1)
    await tab.screenshot('error-above-drawer')
    await page.keyboard.press('Escape')
    tab.assertNoFaults()
  })

  if (registryUrl === undefined) return

  scenario('typed: a registration whose answer is lost may have been made', async () => {
    const lossy = createServer(async (request, response) => {
      const { method, url: path, headers } = request
      const body = method === 'GET' ? undefined : await buffer(request)
      const type = { 'content-type': headers['content-type'] ?? 'application/json' }
      const answer = await fetch(registryUrl + path, { method, headers: type, body })
      if (method === 'POST' && path.startsWith('/subjects/lost-value/versions')) response.destroy()
      else response.writeHead(answer.status, type).end(await answer.text())
    }).listen(0, '127.0.0.1')
    await once(lossy, 'listening')
    const registry = `http://127.0.0.1:${lossy.address().port}`
    const own = await startProgram('console', '-b', bootstrap, '--port', '0', '--schema-registry', registry)
    try {
      await tab.open(own.url, 'schemas')
      await button('Register schema').click()
      await field('name').fill('lost-value')
      await field('schema').fill(TICKET)
      await confirm()
      await sees('The change may have been made.', dialog)
      assert((await fetch(`${registryUrl}/subjects/lost-value/versions/1`)).ok)
    } finally {
      await page.goto('about:blank')
      await own.stop()
      lossy.close()
    }
    tab.assertNoFaults()
  })

  scenario('typed: an emptied value stays empty and keeps the focus', async () => {
    await shop.createTopic('bookings', 1)
    const id = await register(registryUrl, 'bookings-value', TICKET)
    const value = Buffer.from([0, 0, 0, 0, id, 4, ...Buffer.from('1A')])
    await shop.producer.send({ topic: 'bookings', messages: [{ key: 'ada', value }] })
    await open('topic', { name: 'bookings', record: '0:0' })
    const example = page.waitForResponse(/\/example\?/)
    await button('Edit and produce').click()
    await example
    await field('value').press('Control+a')
    await page.keyboard.press('Delete')
    const typed = '{"seat":"7C"}'
    await page.keyboard.type(typed)
    assert.equal(await field('value').inputValue(), typed)
    await confirm()
    await sees(typed, tab.rows('Records'))
    tab.assertNoFaults()
  })

  scenario('typed: Produce knows a subject that was just registered, and says if the registry hangs', async () => {
    await shop.createTopic('tickets', 1)
    await open('topic', { name: 'tickets' })
    await register(registryUrl, 'tickets-value', TICKET)
    await button('Produce').click()
    assert.equal(await field('valueFormat').inputValue(), 'subject:tickets-value')
    await button('Cancel').click()
    await page.route('**/formats', () => {})
    await button('Produce').click()
    await sees('slow to tell the schema of this topic', dialog)
    await page.unrouteAll()
    await button('Cancel').click()
    tab.assertNoFaults()
  })

  scenario('typed: a tab that has lost its login stops asking, and shows a link', async () => {
    await open('groups')
    let requests = 0
    await page.route('**/api/**', (route) => {
      requests++
      return route.fulfill({ status: 401, json: { error: 'The password is wrong.' } })
    })
    await page.getByRole('heading', { name: 'You are not logged in.' }).waitFor()
    await tab.checkLooks('logged-out')
    assert(requests <= 4, `${requests} requests`)
    await page.unrouteAll()
    await page.getByRole('link', { name: 'Log in' }).click()
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
    tab.assertNoFaults()
  })
}
