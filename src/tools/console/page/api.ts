import { createContext } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import type { About } from '../answers.ts'
import { forgetToken, takeToken, tokenHeader, urlOf } from './login.ts'
import { restMs } from './rest.ts'

const UNAUTHORIZED = 401
const UNAVAILABLE = 503
/** If reloading the data takes longer than this, the page marks the data that it shows as outdated. */
const LATE_MS = 4000

export class ApiError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }

  /**
   * True if this error means that the console's server or the broker did not answer. Such an error may be temporary.
   */
  get isOutage(): boolean {
    return this.status >= 502
  }
}

/** Sends a request to the console's HTTP API, and returns the response. Throws an ApiError if the request fails. */
export async function call<T>(method: string, path: string, body?: object, signal?: AbortSignal): Promise<T> {
  const token = tokenHeader()
  const headers = { ...token, ...(body && { 'content-type': 'application/json' }) }
  let response: Response
  let json: unknown
  try {
    response = await fetch(urlOf(`api/${path}`), {
      method,
      headers,
      body: body ? JSON.stringify(body) : null,
      signal: signal ?? null,
    })
    json = await response.json()
  } catch {
    throw new ApiError(UNAVAILABLE, 'The console does not answer: its process may have ended.')
  }
  if (response.status === UNAUTHORIZED) forgetToken(token)
  if (!response.ok) throw new ApiError(response.status, (json as { error: string }).error)
  return json as T
}

export const topicPath = (topic: string, rest = ''): string => `topics/${encodeURIComponent(topic)}${rest}`

export interface Loaded<T> {
  /** The data from the last successful response. The page keeps showing this data during an outage. */
  readonly data?: T
  readonly atMs?: number
  readonly error?: ApiError
  /** True if a reload is taking unusually long, so `data` may be out of date. */
  readonly isLate?: boolean
}

/** Returns the loaded data, or undefined if the last reload has failed or is overdue. */
export const fresh = <T>({ data, error, isLate }: Loaded<T>): T | undefined => (error || isLate ? undefined : data)

interface LoadOptions {
  /** If true, the data is loaded only once, because it does not change. */
  readonly once?: boolean
  /** If true, the data of the former path stays until that of a new path arrives, as while the user types a filter. */
  readonly keepsLast?: boolean
  /**
   * `leastMs` and `mostMs` are the shortest and the longest pause between two loads. Within these limits, the pause
   * depends on how long the loads take.
   */
  readonly leastMs?: number
  readonly mostMs?: number
}

const reloads = new Set<() => void>()

/** Reloads the data of everything on the page at once. */
export function reloadAll(): void {
  for (const reload of reloads) reload()
}

document.addEventListener('visibilitychange', () => document.hidden || reloadAll())
takeToken()
addEventListener('hashchange', () => takeToken() && reloadAll())

/**
 * Loads the data of a route, and reloads it periodically while the page is visible.
 *
 * @param path the path of the route, or null to load nothing
 */
export function useLoad<T>(path: string | null, options: LoadOptions = {}): Loaded<T> {
  const { once = false, keepsLast = false, leastMs = 0, mostMs = Number.POSITIVE_INFINITY } = options
  const [state, setState] = useState<Loaded<T> & { path?: string }>({})
  useEffect(() => {
    if (path === null) return
    let timer: number | undefined
    let lastTookMs = 0
    let request = new AbortController()
    const end = () => {
      clearTimeout(timer)
      request.abort()
    }
    const load = async () => {
      end()
      request = new AbortController()
      const { signal } = request
      const startMs = Date.now()
      timer = setTimeout(() => setState((last) => ({ ...last, isLate: true })), LATE_MS)
      try {
        const data = await call<T>('GET', path, undefined, signal)
        setState({ path, data, atMs: Date.now() })
        if (once) {
          reloads.delete(load)
          return end()
        }
      } catch (cause) {
        if (signal.aborted) return
        const error = cause as ApiError
        setState((last) => ({ ...(error.isOutage && last.path === path && last), path, error, isLate: false }))
      }
      const tookMs = Date.now() - startMs
      if (signal.aborted) return
      clearTimeout(timer)
      const pauseMs = Math.min(mostMs, Math.max(leastMs, restMs(tookMs, lastTookMs)))
      timer = setTimeout(() => document.hidden || load(), pauseMs)
      lastTookMs = tookMs
    }
    reloads.add(load)
    void load()
    return () => {
      reloads.delete(load)
      end()
    }
  }, [path, once, leastMs, mostMs])
  return keepsLast || state.path === path ? state : {}
}

export const AboutContext = createContext<About | undefined>(undefined)
export const useAbout = (): About => useContext(AboutContext)!
