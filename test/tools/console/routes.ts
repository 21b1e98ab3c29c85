import { setTimeout as sleep } from 'node:timers/promises'

/** Returns functions that call the HTTP routes of the web console, as the console's web page does. */
export function routesAt(url: string | undefined, headers: Record<string, string> = {}) {
  const send = async (method: string, path: string, body?: object) => {
    const response = await fetch(`${url}/api/${path}`, { method, headers, body: body ? JSON.stringify(body) : null })
    return { status: response.status, json: (await response.json()) as { error?: string } }
  }
  const ok = async <T>(method: string, path: string, body?: object): Promise<T> => {
    const { status, json } = await send(method, path, body)
    if (status !== 200) throw new Error(`${method} ${path}: ${status} ${json.error}`)
    return json as T
  }
  return {
    ok,
    get: <T>(path: string) => ok<T>('GET', path),
    post: <T>(path: string, body: object = {}) => ok<T>('POST', path, body),
    /** Calls a route that is expected to fail, and returns the status and the error message. */
    refusal: async (method: string, path: string, body?: object) => {
      const { status, json } = await send(method, path, body)
      return `${status} ${json.error}`
    },
    /** Repeats a request until its answer fulfills the condition. */
    async until<T>(path: string, test: (answer: T) => unknown, beforeEach?: () => Promise<void>): Promise<T> {
      const deadline = Date.now() + 20_000
      for (;;) {
        await beforeEach?.()
        const { status, json } = await send('GET', path)
        if (status === 200 && test(json as T)) return json as T
        if (Date.now() > deadline) throw new Error(`${path} still returns ${JSON.stringify(json)}`)
        await sleep(20)
      }
    },
  }
}

export const loggedIn = (login: string) => ({ authorization: `Basic ${Buffer.from(login).toString('base64')}` })
