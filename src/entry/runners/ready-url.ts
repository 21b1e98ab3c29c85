const ANSWER = { method: 'GET', headers: {}, timeoutMs: 10_000, maxBytes: 16 << 20 }

const get = async (url: string | URL) =>
  (await import('../../base/system/read-url.ts')).exchangeHttp(new URL(url), ANSWER)

/** Asks the URL of the option `ready` once. Returns undefined for a status below 500. */
export async function whyNoAnswer(url: string | URL): Promise<string | undefined> {
  try {
    const { status } = await get(url)
    return status < 500 ? undefined : `${url} answers with the status ${status}`
  } catch (error) {
    return `${url} fails with ${error}`
  }
}

/** Asks the URL of the option `idle` once. A misspelt path must not pass for an answer. */
export async function isIdleAt(url: string | URL): Promise<boolean> {
  const { status, body } = await get(url)
  if (status === 503) return false
  if (status >= 200 && status < 300) return String(body).trim() !== 'false'
  throw new Error(
    `${url} answers with the status ${status}: it must answer 200 when the service is idle, and otherwise 503`,
  )
}
