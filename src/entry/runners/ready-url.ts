const ANSWER = { method: 'GET', headers: {}, timeoutMs: 10_000, maxBytes: 16 << 20 }

/** Asks the URL of the option `ready` once. Returns undefined for a status below 500. */
export async function whyNoAnswer(url: string | URL): Promise<string | undefined> {
  try {
    const { status } = await (await import('../../base/system/read-url.ts')).exchangeHttp(new URL(url), ANSWER)
    return status < 500 ? undefined : `${url} answers with the status ${status}`
  } catch (error) {
    return `${url} fails with ${error}`
  }
}
