// Playwright drives only its own build of Firefox, so this speaks WebDriver BiDi through Puppeteer.
import assert from 'node:assert/strict'
import puppeteer from 'puppeteer-core'
import { run, scenario } from '../../lib/runner.js'
import { DEADLINE_MS } from './browser.js'
import { startProgram } from './program.js'

scenario('Log out makes Firefox forget the password', async () => {
  const { url } = await startProgram('start', '--port', '0', '--console', '0', '--sasl', 'plain=ada:secret')
  const browser = await puppeteer.launch({ browser: 'firefox', executablePath: process.env.FIREFOX })
  try {
    const page = await browser.newPage()
    const sees = (text) => page.waitForSelector(`::-p-text(${text})`)
    await page.authenticate({ username: 'ada', password: 'secret' })
    await page.goto(url)
    await sees('Logged in as')
    // From here on the user answers each question for a password wrongly.
    await page.authenticate({ username: 'nobody', password: 'wrong' })
    assert.equal((await page.reload()).status(), 200, 'the browser has kept the password')
    await (await sees('Log out')).click()
    await sees('You are logged out.')
    assert.equal((await page.goto(url)).status(), 401)
    await sees('You are not logged in.')
  } finally {
    await browser.close()
  }
})

await run('console in Firefox', { ownNodes: true, deadlineMs: DEADLINE_MS })
