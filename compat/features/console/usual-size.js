// Scenarios for the broker's terminal, `odradek watch` and the page Flow, beside an application of the usual size.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import kafkajs from 'kafkajs'
import { eventually, scenario } from '../../lib/runner.js'
import { BUSY_TOPICS, SERVICES, startApplication } from './application.js'
import { DESKTOP, LAPTOP, TIMEOUT_MS } from './browser.js'
import { BINARY, startProgram } from './program.js'

export const PATIENCE_MS = 150_000
const LEAST_NAME_PX = 11

const until = (what, probe) => eventually(what, probe, PATIENCE_MS)

/** Starts a broker and the application, and resolves when the terminal has told of each group's start. */
export async function startUsualSize() {
  const broker = await startProgram('start', '--port', '0', '--console', '0', '-c', 'num.partitions=3')
  const application = await startApplication(broker.bootstrap)
  await until(broker.log, () => SERVICES.every((name) => new RegExp(` ${name}\\S* began`).test(broker.log())))
  return { broker, application }
}

/** Returns the reads that name an offset before the event of its write. */
function earlyReads(events) {
  const ends = new Map()
  return events.filter(({ kind, topic, partition, end }) => {
    if (kind === 'wrote') ends.set(`${topic}-${partition}`, end)
    return kind === 'received' && end > (ends.get(`${topic}-${partition}`) ?? 0)
  })
}

/** Runs in the page. It finds the ends of the arrows by where they are drawn. */
function measure(svg) {
  const frame = svg.closest('.flow').getBoundingClientRect()
  const boxes = Array.from(svg.querySelectorAll('.box'), (box) => {
    const [text, { left, right, top, bottom }] = [box.querySelector('.name'), box.getBoundingClientRect()]
    const isInView =
      left >= frame.left &&
      right <= Math.min(frame.right, innerWidth) &&
      top >= frame.top &&
      bottom <= Math.min(frame.bottom, innerHeight)
    const px = Number.parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a
    return { name: text.textContent, px, isInView, left, right, top, bottom }
  })
  const nameAt = (line, length) => {
    const { x, y } = line.getPointAtLength(length).matrixTransform(line.getScreenCTM())
    return boxes.find(({ left, right, top, bottom }) => x > left - 10 && x < right + 10 && y > top && y < bottom)?.name
  }
  const arrows = Array.from(svg.querySelectorAll('.line'), (line) => [
    nameAt(line, 0),
    nameAt(line, line.getTotalLength()),
  ])
  return { boxes, arrows }
}

export function usualSize(tab) {
  const { page, button, sees } = tab
  let started
  const running = () => {
    started ??= startUsualSize()
    return started
  }

  function watch({ bootstrap }, ...args) {
    const child = spawn(process.execPath, [BINARY, 'watch', '-b', bootstrap, ...args], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    process.once('exit', () => child.kill())
    const lines = []
    createInterface(child.stdout).on('line', (line) => lines.push(line))
    return { lines, stop: () => child.kill() }
  }

  scenario(
    'usual size: the start takes at most 20 lines of the terminal, and watch follows a single order',
    async ({ note }) => {
      const { broker, application } = await running()
      const { lines, stop } = watch(broker, '--kind', 'wrote', '--kind', 'received')
      await application.order(1)
      await until('the order has passed', () => /topic emails/.test(broker.log()) && /to emails/.test(lines.join()))
      await until(
        () => lines.join('\n'),
        () => lines.filter((line) => /, offset 0$/.test(line)).length === 13,
      )
      stop()
      const logged = broker.log().trim().split('\n')
      note(`${logged.length} lines`)
      assert(logged.length <= 20, broker.log())
    },
  )

  for (const perSecond of [2, 1000])
    scenario(
      `usual size: at ${perSecond} records a second, watch prints at most 5 lines a second, and no read before its write`,
      async ({ note }) => {
        const { broker, application } = await running()
        const [folded, json] = [watch(broker, '--last', '0'), watch(broker, '--json', '--last', '1000000')]
        const summaries = (from) =>
          until('each topic has a summary', () =>
            BUSY_TOPICS.every((topic) => folded.lines.slice(from).some((line) => line.includes(` ${topic} since `))),
          )
        await application.withTraffic(perSecond, async () => {
          await summaries(0)
          const [from, startMs] = [folded.lines.length, performance.now()]
          await summaries(from)
          const rate = (1000 * (folded.lines.length - from)) / (performance.now() - startMs)
          note(`${rate.toFixed(1)} lines a second`)
          assert(rate <= 5, folded.lines.join('\n'))
        })
        const events = () => json.lines.map((line) => JSON.parse(line))
        const mailed = () =>
          events().reduce(
            (sum, { kind, topic, start, end }) => sum + (kind === 'wrote' && topic === 'emails' ? end - start : 0),
            0,
          )
        await until('--json has each order', () => mailed() >= application.orders())
        for (const one of [folded, json]) one.stop()
        note(`${application.orders()} orders, ${events().filter(({ kind }) => kind === 'received').length} reads`)
        assert.deepEqual(earlyReads(events()), [])
      },
    )

  scenario(
    'usual size: Flow shows all services and busy topics on a laptop, with a path through them',
    async ({ note }) => {
      const { broker, application } = await running()
      await application.order(4)
      // The console's thread has a low priority, and gets little time on a busy machine.
      page.setDefaultTimeout(PATIENCE_MS)
      await page.setViewportSize(LAPTOP)
      await tab.open(broker.url, 'flow')
      const picture = page.getByRole('group', { name: 'Clients, topics and groups' })
      const wanted = [...SERVICES, ...BUSY_TOPICS, '19 empty topics', '19 empty topics'].sort()
      const { boxes, arrows } = await until('the picture has all boxes', async () => {
        const seen = await picture.evaluate(measure)
        assert.deepEqual(seen.boxes.map(({ name }) => name).sort(), wanted)
        assert.equal(seen.arrows.length, 17)
        return seen
      })
      note(`${boxes.length} boxes, names of ${boxes[0].px.toFixed(1)} px`)
      assert.deepEqual(
        boxes.filter(({ isInView, px }) => !isInView || px < LEAST_NAME_PX),
        [],
      )
      const reached = new Set([SERVICES[0]])
      for (const name of reached) for (const [from, to] of arrows) if (from === name) reached.add(to)
      assert.deepEqual([...reached].sort(), [...SERVICES, ...BUSY_TOPICS].sort())
      await picture.getByText('no commit').first().waitFor({ state: 'detached' })
      await sees('46 topics, 6 groups')

      const boxesWhen = (what, test) =>
        eventually(what, async () => {
          const { boxes } = await picture.evaluate(measure)
          return test(boxes) && boxes
        })
      await button('Zoom in').click()
      const [zoomed] = await boxesWhen('the picture is larger', ([first]) => first.px > 1.2 * boxes[0].px)
      const { x, y } = await picture.getByRole('link', { name: 'topic order.create,' }).boundingBox()
      await page.mouse.move(x + 20, y + 20)
      await page.mouse.down()
      await page.mouse.move(x + 80, y + 20, { steps: 3 })
      await page.mouse.up()
      await boxesWhen('the picture has moved', ([first]) => first.left > zoomed.left + 50)
      await button('Fit').click()
      await boxesWhen('all is in view again', (all) => all.every(({ isInView }) => isInView))
      await page.goto('about:blank')
      page.setDefaultTimeout(TIMEOUT_MS)
      await page.setViewportSize(DESKTOP)
      tab.assertNoFaults()
    },
  )

  scenario('usual size: the terminal tells of skipped records, and of a member without a topic', async ({ note }) => {
    const { broker, application } = await running()
    const kafka = new kafkajs.Kafka({
      clientId: 'late',
      brokers: [broker.bootstrap],
      logLevel: kafkajs.logLevel.NOTHING,
    })
    const [late, idle] = ['archive', 'idle'].map((groupId) => kafka.consumer({ groupId, maxWaitTimeInMs: 500 }))
    await application.withTraffic(2, async () => {
      await until('an order has passed', () => /topic emails/.test(broker.log()))
      await late.subscribe({ topic: 'emails' })
      await Promise.all([late, idle].map((consumer) => consumer.run({ eachMessage: async () => {} })))
      const startMs = Date.now()
      await until(broker.log, () => /\[missed-records\] Group archive/.test(broker.log()))
      note(`the finding took ${Date.now() - startMs} ms`)
      await until(broker.log, () => /idle: client late joined, .* It subscribes to no topic/.test(broker.log()))
    })
    await Promise.all([late.disconnect(), idle.disconnect(), application.stop()])
    await broker.stop()
  })
}
