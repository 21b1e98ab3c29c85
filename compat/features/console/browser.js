import assert from 'node:assert/strict'
import { join } from 'node:path'
import axe from 'axe-core'
import { chromium } from 'playwright-core'

/** On a busy machine a page rests for up to 20 s between two loads, and a rate needs two of them. */
export const TIMEOUT_MS = 60_000
/** A scenario waits for many things in turn. */
export const DEADLINE_MS = 5 * TIMEOUT_MS
const FLAGS = ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update']

export const DESKTOP = { width: 1280, height: 800 }
export const LAPTOP = { width: 1440, height: 900 }
export const PHONE = { width: 375, height: 740 }
const LOOKS = { light: ['light', DESKTOP], dark: ['dark', DESKTOP], phone: ['light', PHONE] }

/** Runs in the page. It keeps the notifications since the last click, which a busy machine would miss when they go. */
function keepNotifications() {
  window.notifications = []
  new MutationObserver((changes) => {
    for (const { target } of changes) {
      const region = (target.closest ? target : target.parentElement)?.closest('.toasts, button[aria-live]')
      if (region?.textContent && region.checkVisibility()) window.notifications.push(region.textContent)
    }
  }).observe(document, { subtree: true, childList: true, characterData: true })
  addEventListener('click', () => window.notifications.splice(0), true)
}

/** Opens a browser tab that records every script error, and every request to a server other than the console. */
export async function openTab(options = {}) {
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: FLAGS })
  const page = await browser.newPage({ viewport: DESKTOP, ...options })
  page.setDefaultTimeout(TIMEOUT_MS)
  const faults = []
  const consoles = new Set()
  page.on('pageerror', (error) => faults.push(error.stack))
  page.on('console', (line) => /Content Security Policy|Trusted/.test(line.text()) && faults.push(line.text()))
  page.on('request', (request) => consoles.has(new URL(request.url()).origin) || faults.push(request.url()))
  await page.addInitScript(keepNotifications)
  /** Waits for a notification with this text after the last click. It must differ from the one that it replaces. */
  async function isTold(text) {
    await page
      .waitForFunction((text) => window.notifications.some((one) => one.includes(text)), text, { polling: 50 })
      .catch(async (cause) => {
        const shown = await page.evaluate(() => [
          ...window.notifications,
          document.querySelector('dialog')?.textContent,
        ])
        throw new Error(`no notification says "${text}"; the page has:\n${shown.join('\n')}`, { cause })
      })
  }
  return {
    page,
    isTold,
    /** Opens a page of the console at `url`, and waits until it has loaded. */
    async open(url, path, query = {}) {
      consoles.add(url)
      await page.goto(`${url}/#/${path}?${new URLSearchParams(query)}`)
      await page.evaluate(() => new Promise((resolve) => setTimeout(resolve)))
      await page.locator('h1').waitFor()
      await page.waitForFunction(() => !/Loading…|Searching…/.test(document.body.textContent))
    },
    button: (name) => page.getByRole('button', { name, exact: true }).last(),
    /** Kills a node by clicking its "Kill node" button on the open page and confirming the dialog. */
    async killNode(id) {
      await page.getByRole('button', { name: `Kill node ${id}` }).click()
      await page.getByRole('button', { name: 'Kill', exact: true }).click()
      await isTold(`Node ${id} is killed.`)
    },
    rows: (table) => page.getByRole('table', { name: table, exact: true }).locator('tbody tr'),
    sees: (text, within = page) => within.getByText(text).first().waitFor(),
    /** Returns the label of each status indicator that the page shows in green, the color for a healthy state. */
    greenMarks: () =>
      page.evaluate(() => {
        const probe = document.body.appendChild(document.createElement('i'))
        probe.style.color = 'var(--good)'
        const green = getComputedStyle(probe).color
        probe.remove()
        const isGreen = (mark) => getComputedStyle(mark, '::before').backgroundColor === green
        return [...document.querySelectorAll('.status')].filter(isGreen).map((mark) => mark.textContent)
      }),
    confirm: () => page.locator('dialog button[type=submit]').click(),
    /** Waits until the page has loaded a route anew, and has shown the answer. */
    async refreshed(route) {
      await (
        await (await page.waitForRequest((request) => request.url().includes(`/api/${route}`))).response()
      )?.finished()
      await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))))
    },
    assertNoFaults: () => assert.deepEqual(faults.splice(0), []),
    /** Returns the accessibility violations that axe-core rates serious or critical. */
    async violations(rules) {
      if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source)
      const options = { resultTypes: ['violations'], ...(rules && { runOnly: rules }) }
      const { violations } = await page.evaluate((options) => window.axe.run(options), options)
      return violations
        .filter(({ impact }) => impact === 'serious' || impact === 'critical')
        .map(({ id, nodes }) => `${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`)
    },
    /** Saves the open page, if SCREENSHOTS names a folder. */
    async screenshot(name) {
      const { SCREENSHOTS } = process.env
      if (SCREENSHOTS) await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true })
    },
    /** Checks the open page in both themes and on a phone, and takes a screenshot of each look. */
    async checkLooks(name) {
      for (const [look, [colorScheme, viewport]] of Object.entries(LOOKS)) {
        await page.emulateMedia({ colorScheme })
        await page.setViewportSize(viewport)
        await page.evaluate(() => scrollTo(0, 0))
        await this.screenshot(`${name}-${look}`)
        assert.deepEqual(await this.violations(), [])
        assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${look} is too wide`)
      }
      await page.setViewportSize(DESKTOP)
    },
    close: () => browser.close(),
  }
}
