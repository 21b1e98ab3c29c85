import assert from 'node:assert/strict'
import { setTimeout as work } from 'node:timers/promises'
import * as fc from 'fast-check'
import t from 'tap'
import { valuesOf } from '../../tools/controls/setup.ts'
import { type Body, billingWith, MAILER, openFixture } from './setup.ts'

const HANDLER_MS: Record<string, number> = { slow: 1500, brisk: 50 }

async function handle(value: string): Promise<void> {
  if (value === 'broken') throw new TypeError(value)
  await work(HANDLER_MS[value] ?? 0)
}

const getsOneMail: Body = async (broker) => {
  await broker.produce('orders', ['own'])
  await broker.waitForIdle()
  assert.deepEqual(valuesOf(await broker.messages('mails')), ['own'])
}

/** Each test, with whether it passes alone. */
const TESTS = {
  'leaves a slow order': [true, (broker) => broker.produce('orders', ['slow'])],
  'leaves a backlog': [
    true,
    (broker) => broker.produce('orders', Array(30).fill('brisk')).then(() => broker.waitForMessages('mails', 1)),
  ],
  'fails beside a slow order': [false, (broker) => broker.produce('orders', ['slow']).then(() => assert.fail())],
  'crashes billing late': [false, (broker) => broker.produce('orders', ['slow', 'broken'])],
  'crashes the mailer': [false, (broker) => broker.produce('orders', ['fatal', 'slow'])],
  'kills the mailer': [true, (broker, { mailer }) => broker.produce('orders', ['brisk', 'slow']).then(mailer!.kill)],
  'stops billing': [true, (broker, { billing }) => broker.produce('orders', ['brisk', 'brisk']).then(billing!.stop)],
  'gets one mail': [true, getsOneMail],
  'waits for a mail without an order': [false, (broker) => broker.waitForMessages('mails', 1, { timeoutMs: 700 })],
} satisfies Record<string, [boolean, Body]>

const titles = Object.keys(TESTS) as (keyof typeof TESTS)[]
const [leaving, looking] = [titles.slice(0, -2), titles.slice(-2)]

t.test('each test of a suite has the result that it has alone', async (t) => {
  const services = { mailer: MAILER, billing: billingWith(handle).billing }
  const { run } = await openFixture(t, { services, waitTimeoutMs: 60_000 })
  const all = { minLength: leaving.length, maxLength: leaving.length }
  const sequel = fc.record({ isPlain: fc.boolean(), next: fc.constantFrom(...looking) })
  await fc.assert(
    fc.property(fc.shuffledSubarray(leaving, all), fc.array(sequel, all), async (order, sequels) => {
      for (const [at, { isPlain, next }] of sequels.entries()) {
        for (const title of [order[at]!, next]) {
          const [passes, body] = TESTS[title]
          const failure = await run(body, { isPlain })
          assert.equal(!failure, passes, `"${title}" with "${order[at]}": ${failure?.error}\n${failure?.report}`)
        }
      }
    }),
    { numRuns: 1, endOnFailure: true },
  )
  t.pass()
})
