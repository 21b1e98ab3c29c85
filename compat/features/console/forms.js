// Scenarios for what the forms accept, keep and say.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually, scenario } from '../../lib/runner.js'
import { TIMEOUT_MS } from './browser.js'
import { BINARY, startProgram } from './program.js'
import { register } from './shop.js'

const MATCHES = 100_000
const MEMORY_MIB = 256

/** Runs in the page, which then refreshes its data in the middle of a logout, and waits for a call of `leave`. */
function refreshDuringLogout() {
  const { send } = XMLHttpRequest.prototype
  XMLHttpRequest.prototype.send = function () {
    const [leave, { fetch }, requests] = [this.onloadend, window, []]
    this.onloadend = async () => {
      window.fetch = (...args) => requests[requests.push(fetch(...args)) - 1]
      document.dispatchEvent(new Event('visibilitychange'))
      await Promise.allSettled(requests)
      window.leave = leave
    }
    send.call(this)
  }
}

export function formScenarios({ tab, second, url, registryUrl }) {
  const { page, button, rows, sees, confirm } = tab
  const open = (path, query) => tab.open(url, path, query)
  const field = (label) => page.getByLabel(label, { exact: true }).last()
  const dialog = page.getByRole('dialog')

  scenario(
    'seen: deleting a version that another tab has deleted spares the subject, and its link still leads on',
    async () => {
      for (const doc of ['one', 'two', 'three', 'four'])
        await register(registryUrl, 'drafts', JSON.stringify({ type: 'record', name: 'Draft', doc, fields: [] }))
      for (const each of [tab, second]) {
        await each.open(url, 'subject', { name: 'drafts' })
        await each.button('Delete…').click()
        await each.page.locator('dialog button[type=submit]:enabled').waitFor()
      }
      await second.confirm()
      await second.isTold('Version 4 of drafts is deleted.')
      await tab.refreshed('subject?')
      await confirm()
      await sees('That version is already deleted.', dialog)
      assert.deepEqual(await (await fetch(`${registryUrl}/subjects/drafts/versions`)).json(), [1, 2, 3])
      await open('subject', { name: 'drafts', right: 4 })
      await sees('drafts has no version 4')
      await sees('three', page.locator('ins'))
      tab.assertNoFaults()
    },
  )

  scenario(
    'forms: nothing is green beside a fault or a stalled broker, and a double click adds one fault',
    async () => {
      await open('controls')
      await page.getByRole('switch', { name: 'Commits fail' }).dblclick()
      await sees('A fault is on', page.locator('.state-line'))
      assert.equal((await (await fetch(`${url}/api/controls/faults`)).json()).length, 1)
      const isAnyGreen = async () => (await tab.greenMarks()).length > 0
      await open('')
      await sees('3 of 3')
      assert(!(await isAnyGreen()))
      await open('controls')
      await page.getByRole('switch', { name: 'Commits fail', checked: true }).click()
      await open('cluster')
      await eventually('all is green', isAnyGreen)
      await button('Stall broker 3').click()
      await sees('Stalled', rows('Nodes'))
      assert(!(await isAnyGreen()))
      await button('Release broker 3').click()
      await eventually('all is green again', isAnyGreen)
      tab.assertNoFaults()
    },
  )

  scenario('forms: the search takes all its fields at once, and keeps the focus', async () => {
    const focused = () => page.evaluate(() => document.activeElement.name)
    await open('topic', { name: 'orders' })
    await field('Where').fill('id = 7')
    await field('Columns').fill('city')
    await page.keyboard.press('Enter')
    await sees('1 record; searched all')
    await sees('Berlin', rows('Records').locator('td.header'))
    assert.equal(await focused(), 'columns')
    await field('Columns').fill('state')
    await button('Search').click()
    await sees('paid', rows('Records').locator('td.header'))
    await field('Where').fill('id = 8')
    await page.getByRole('switch', { name: 'Live' }).click()
    await sees('order-8', rows('Records'))
    await page.goBack()
    await eventually('Back restores the field', async () => (await field('Where').inputValue()) === 'id = 7')
    tab.assertNoFaults()
  })

  scenario('forms: a new topic takes a retention', async () => {
    await open('topics', { q: 'brief' })
    await button('Create topic').click()
    await field('Name').fill('brief')
    await field('Retention').fill('soon')
    await confirm()
    await sees('write it as 90s, 12h, 7d or forever', dialog)
    await field('Retention').fill('12h')
    await confirm()
    await tab.isTold('Topic brief is created.')
    await open('topic', { name: 'brief', tab: 'configuration' })
    await sees('43200000', rows('Configuration'))
    tab.assertNoFaults()
  })

  scenario('logins: a user logs out, is warned of removing the own account, and a token opens a console', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'odradek-console-'))
    const acls = [
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users=User:root;User:ada',
    ]
    const broker = await startProgram(
      'start',
      '--port',
      '0',
      '--console',
      '0',
      '--sasl',
      'plain=root:r',
      '--sasl',
      'scram-sha-256=other:o',
      ...acls.flatMap((one) => ['-c', one]),
    )
    const own = await second.page.context().browser().newPage()
    own.setDefaultTimeout(TIMEOUT_MS)
    try {
      const headers = { authorization: `Basic ${btoa('root:r')}` }
      const post = (path, body) =>
        fetch(`${broker.url}/api/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
      await post('users', { name: 'ada', password: 'a' })
      const resource = { resourceType: 'TOPIC', patternType: 'LITERAL', resourceName: 'orders' }
      await post('acls', { ...resource, principal: 'User:ada', permission: 'ALLOW', operation: 'READ', host: '*' })
      await own.goto(`${broker.url.replace('//', '//ada:a@')}/#/access`)
      await own.getByTitle('Remove ALLOW READ of User:ada on TOPIC orders').waitFor()
      await own.getByTitle('Remove user ada').click()
      await own.getByText('This is your own account').waitFor()
      await own.getByText('keeps 1 ACL, and a new user of this name inherits it').waitFor()
      await own.keyboard.press('Escape')
      assert.equal((await own.goto(`${broker.url}/api/about`)).status(), 200, 'the browser has kept the password')
      await own.goto(broker.url)
      await own.evaluate(refreshDuringLogout)
      await own.getByRole('button', { name: 'Log out' }).click()
      await own.getByRole('heading', { name: 'Logging out…' }).waitFor()
      await own.waitForFunction(() => window.leave)
      await own.evaluate(() => window.leave())
      await own.getByRole('heading', { name: 'You are logged out.' }).waitFor()
      // The browser asks for a password again, and this user cancels.
      const session = await own.context().newCDPSession(own)
      session.on('Fetch.requestPaused', ({ requestId }) =>
        session.send('Fetch.continueRequest', { requestId }).catch(() => {}),
      )
      session.on('Fetch.authRequired', ({ requestId }) =>
        session
          .send('Fetch.continueWithAuth', { requestId, authChallengeResponse: { response: 'CancelAuth' } })
          .catch(() => {}),
      )
      await session.send('Fetch.enable', { handleAuthRequests: true })
      await own.getByRole('link', { name: 'Log in' }).click()
      await own.getByRole('heading', { name: 'You are not logged in.' }).waitFor()
      await session.detach()

      const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="r";'
      writeFileSync(
        join(folder, 'client'),
        `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}\n`,
      )
      const outside = await startProgram(
        'console',
        '--port',
        '0',
        '-b',
        broker.bootstrap,
        '--command-config',
        join(folder, 'client'),
      )
      await own.goto(new URL(outside.url).origin)
      await own.getByText('This console needs its token').waitFor()
      await own.goto(outside.url)
      await own.getByText('The broker is up.').waitFor()
      assert.doesNotMatch(own.url(), /token/)
      await own.reload()
      await own.getByText('The broker is up.').waitFor()
      await outside.stop()
    } finally {
      await Promise.all([own.close(), broker.stop()])
      rmSync(folder, { recursive: true })
    }
  })

  scenario(
    'matches: 100,000 are counted, downloaded within the memory of the broker, and restored byte for byte',
    async ({ note }) => {
      const broker = await startProgram(
        'start',
        '--port',
        '0',
        '--console',
        '0',
        '-c',
        `odradek.memory.max.bytes=${MEMORY_MIB * 2 ** 20}`,
        '--topic',
        'all:3',
        '--topic',
        'again:3',
      )
      const odradek = (args, input) =>
        execFileSync(process.execPath, [BINARY, ...args, '--json', '-b', broker.bootstrap], {
          input,
          maxBuffer: 2 ** 30,
        }).toString()
      const bytes = (at) => Buffer.from([0xff, at % 256, 0, at >> 8]).toString('base64')
      const records = Array.from({ length: 1.25 * MATCHES }, (_, at) => ({
        partition: at % 3,
        timestamp: Date.now() - at,
        key: bytes(at),
        keyEncoding: 'base64',
        value: `{"at":${at}, "kept":${at % 5 > 0},"name":"M\\u00fcller Müller"}\r\n`,
        headers: [
          { key: 'h', value: bytes(at), valueEncoding: 'base64' },
          { key: 'h', value: null },
        ],
      }))
      odradek(['produce', 'all'], records.map((record) => JSON.stringify(record)).join('\n'))
      await tab.open(broker.url, 'topic', { name: 'all', where: 'kept = true' })
      await page.route('**/matches', () => {})
      await button('Download all').click()
      await page.getByRole('progressbar', { name: 'All matches' }).waitFor()
      await button('Cancel').click()
      await sees('Cancelled. Nothing was downloaded.')
      await page.unrouteAll()
      await button('Count all').click()
      await sees('100,000 records in all.')
      await tab.checkLooks('all-matches')
      const startMs = Date.now()
      const [saved] = await Promise.all([page.waitForEvent('download'), button('Download all').click()])
      await sees('Downloaded 100,000 records.')
      const downloadMs = Date.now() - startMs
      await tab.open(broker.url, 'topic', { name: 'all', latest: 1 })
      await sees('all has more than 64,000 live keys. Use odradek consume --latest.')
      const peakMib = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${broker.pid}/status`, 'utf8'))[1] / 1024
      note(`downloaded in ${downloadMs} ms; the broker has used at most ${Math.round(peakMib)} of ${MEMORY_MIB} MiB`)
      assert(peakMib < MEMORY_MIB)
      odradek(['produce', 'again'], readFileSync(await saved.path()))
      const restored = odradek(['consume', 'again', '--from-beginning', '--exit']).trim().split('\n').map(JSON.parse)
      const printed = (all) =>
        all
          .toSorted((one, other) => one.partition - other.partition)
          .map(({ partition, timestamp, key, value, headers }) =>
            JSON.stringify([partition, timestamp, key, value, headers]),
          )
          .join()
      assert(printed(restored) === printed(records.filter((_, at) => at % 5 > 0)), 'the records are the same')
      await open('')
      await broker.stop()
      tab.assertNoFaults()
    },
  )
}
