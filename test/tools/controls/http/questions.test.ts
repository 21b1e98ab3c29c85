import t, { type Test } from 'tap'
import { start } from '../setup.ts'

interface Response {
  readonly question?: { readonly id: number; readonly service: string }
  readonly error?: string
  readonly failure?: string | null
}

/** Calls a route as the packages do. `answers` are used in turn, and the last one again and again. */
async function caller(t: Test) {
  const { broker } = await start(t, ['orders'], { controls: 0 })
  const send = async (path: string, body?: object) =>
    (await fetch(broker.controlsUrl + path, body && { method: 'POST', body: JSON.stringify(body) })).json() as Response
  const call = async (path: string, body: object | undefined, ...answers: object[]) => {
    let response = await send(path, body)
    const asked: string[] = []
    for (
      ;
      response.question;
      response = await send('/test/answer', {
        id: response.question.id,
        ...answers.at(Math.min(asked.length, answers.length) - 1),
      })
    )
      asked.push(response.question.service)
    return { ...response, asked }
  }
  return { send, call }
}

t.test('a wait asks its caller until each service is idle twice in a row', async (t) => {
  const { call, send } = await caller(t)
  t.strictSame(await call('/idle?idle=shop,stock', undefined, { idle: false }, { idle: true }), {
    asked: ['shop', 'shop', 'stock', 'shop', 'stock'],
  })
  t.strictSame(await call('/idle', undefined), { asked: [] })
  t.match(await send('/test/answer', { id: 1, idle: true }), { error: /no open question 1/ })
})

t.test('a wait fails if a service stays busy, or its function fails', async (t) => {
  const { call } = await caller(t)
  const path = '/idle?idle=shop&timeoutMs=100'
  t.match(await call(path, undefined, { idle: false }), { error: /service shop says that it is not idle/ })
  t.match(await call(path, undefined, { error: 'no such table' }), { error: /service shop has failed: no such table/ })
})

t.test('the end of a test asks too, and fails with a function that fails', async (t) => {
  const { call } = await caller(t)
  for (const [answer, failure] of [
    [{ idle: true }, null],
    [{ error: 'no such table' }, 'the idle of service shop has failed: no such table'],
  ] as const) {
    await call('/test/begin', { between: 'clear', idle: 'shop' }, { idle: true })
    t.has(await call('/test/end', { idle: 'shop' }, { idle: false }, answer), { failure, asked: ['shop', 'shop'] })
  }
})
