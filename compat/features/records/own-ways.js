// The ways of Odradek's package for Node. A way has `write(site, topic, kind)`, and `read(site, topic, kind)`, which returns
// keys and values as JSON text.
import { stringify } from 'lossless-json'
import { eventually } from '../../lib/runner.js'
import { dataOf, HEADERS, KINDS } from './table.js'

export const recordsOf = (kind) =>
  KINDS[kind].rows.map(({ key, value }) => ({ key: dataOf(key), value: dataOf(value), headers: HEADERS }))

const ofControls = (controlsOf) => ({
  write: (site, topic, kind) => controlsOf(site).topic(topic).produce(recordsOf(kind)),
  async read(site, topic) {
    const messages = await controlsOf(site).topic(topic).messages()
    return messages.map(({ key, value }) => ({ key: stringify(key), value: stringify(value) }))
  },
  async copy(site, from, to) {
    const messages = await controlsOf(site).topic(from).messages()
    await controlsOf(site)
      .topic(to)
      .produce(messages.map((message) => ({ ...message })))
  },
})

const headersJson = JSON.stringify(
  HEADERS.map(({ key, value }) => ({ key, value: value.toString('base64'), valueEncoding: 'base64' })),
)
export const linesOf = (kind) =>
  KINDS[kind].rows.map(({ key, value }) => `{"key":${key},"value":${value},"headers":${headersJson}}\n`).join('')

/** What a person sees and types has no quotes around a key that is text or a UUID. */
const bare = (key) => (key.startsWith('"') ? JSON.parse(key) : key)
const quoted = (key, kind) => (KINDS[kind].rows[0].key.startsWith('"') ? JSON.stringify(key) : key)

const commands = {
  write: (site, topic, kind) => site.odradek(['produce', topic, '--json'], linesOf(kind)),
  async read(site, topic, kind) {
    const lines = (await site.odradek(['consume', topic, '-e', '--decode', '-f', '%k\\t%s\\n']))
      .split('\n')
      .slice(0, -1)
    return lines
      .map((line) => line.split('\t'))
      .map(([key, value]) => ({ key: quoted(key, kind), value: value || 'null' }))
  },
  copy: async (site, from, to) =>
    site.odradek(['produce', to, '--json'], await site.odradek(['consume', from, '-e', '--json', '--decode'])),
}

const inChromium = {
  // Its form takes no binary header.
  hasNoHeaders: true,
  async write({ tab, broker }, topic, kind) {
    const named = (name) => tab.page.locator(`dialog [name=${name}]`)
    await tab.open(broker.consoleUrl, 'topic', { name: topic })
    for (const [offset, { key, value }] of KINDS[kind].rows.entries()) {
      await tab.button('Produce').click()
      // The examples replace the fields when they arrive.
      for (const part of KINDS[kind].formats ? ['key', 'value'] : [])
        await eventually(`an example of the ${part}`, () => named(part).inputValue())
      await named('key').fill(bare(key))
      if (value === 'null') await named('tombstone').check()
      else await named('value').fill(value)
      await tab.page.locator('dialog button[type=submit]').click()
      await tab.isTold(`Written to ${topic}, partition 0, offset ${offset}.`)
    }
  },
  async read({ tab, broker }, topic, kind) {
    await tab.open(broker.consoleUrl, 'topic', { name: topic, from: 'oldest' })
    await tab.sees(topic, tab.page.locator('h1'))
    await tab
      .rows('Records')
      .nth(KINDS[kind].rows.length - 1)
      .waitFor()
    const titles = await tab.page.getByRole('table', { name: 'Records', exact: true }).locator('th').allTextContents()
    // The data follows tags such as its format. A tombstone has only a tag.
    const column = (title) =>
      tab
        .rows('Records')
        .locator(`td:nth-child(${titles.indexOf(title) + 1})`)
        .evaluateAll((cells) => cells.map((cell) => (cell.querySelector('bdi') ?? cell).textContent))
    const [keys, values] = [await column('Key'), await column('Value')]
    return keys.map((key, at) => ({ key: quoted(key, kind), value: values[at] === 'tombstone' ? 'null' : values[at] }))
  },
}

export const OWN_WAYS = {
  library: ofControls(({ broker }) => broker),
  connect: ofControls(({ connect, broker }) => connect(broker.controlsUrl)),
  // The broker writes these at its start.
  seed: {},
  commands,
  console: inChromium,
}
