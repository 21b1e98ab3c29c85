import { createContext } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import type { About } from '../answers.ts'
import { forgetToken, isLoggingOut, takeToken, tokenHeader, urlOf } from './login.ts'
import { restMs } from './rest.ts'

const UNAUTHORIZED = 401
const CONFLICT = 409
const UNAVAILABLE = 503
/** If reloading the data takes longer than this, the page marks the data that it shows as outdated. */
const LATE_MS = 4000
/** After a node has gone or returned, its replicas follow one by one. For so long, slow loads do not lengthen a pause. */
const SETTLING_MS = 15_000
const UNTIL_PAGE_ENDS = new Promise<never>(() => {})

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

  /** True if the request may have had its effect all the same. */
  get isInDoubt(): boolean {
    return this.isOutage || /\((REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS_AFTER_APPEND)\)/.test(this.message)
  }

  get isLoggedOut(): boolean {
    return this.status === UNAUTHORIZED
  }

  /** True if the target of the request is not what the page has shown. */
  get isConflict(): boolean {
    return this.status === CONFLICT
  }
}

/** Set once the login was refused. Each further request would make the browser ask for a password again. */
let lostLogin: ApiError | undefined

/** Sends a request to the console's HTTP API, and returns the response. Throws an ApiError if the request fails. */
export async function call<T>(method: string, path: string, body?: object, signal?: AbortSignal): Promise<T> {
  if (isLoggingOut) return UNTIL_PAGE_ENDS
  const token = tokenHeader()
  if (lostLogin && token.authorization === undefined) throw lostLogin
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
    json = await response.json().catch((cause) => {
      if (response.ok || signal?.aborted) throw cause
      return { error: `The request was refused with HTTP ${response.status} ${response.statusText}.` }
    })
  } catch {
    if (isLoggingOut) return UNTIL_PAGE_ENDS
    throw new ApiError(UNAVAILABLE, 'The console does not answer: its process may have ended.')
  }
  if (response.ok) return json as T
  const error = new ApiError(response.status, (json as { error: string }).error)
  if (error.isLoggedOut) {
    forgetToken(token)
    lostLogin = error
    reloadAll()
  }
  throw error
}

export const topicPath = (topic: string, rest = ''): string => `topics/${encodeURIComponent(topic)}${rest}`

export interface Loaded<T> {
  /** The data from the last successful response. The page keeps showing this data during an outage. */
  readonly data?: T
  readonly atMs?: number
  readonly error?: ApiError
  /** True if a reload is taking unusually long, so `data` may be out of date. */
  readonly isLate?: boolean
  /** True if the state of the cluster has changed since `data` was loaded. */
  readonly isOutdated?: boolean
}

/** Returns the loaded data, or undefined if the last reload has failed or is overdue. */
export const fresh = <T>({ data, error, isLate }: Loaded<T>): T | undefined => (error || isLate ? undefined : data)

interface LoadOptions {
  /** If true, the data is loaded only once, because it does not change. */
  readonly once?: boolean
  /** When this changes, the data is dropped and loaded anew, as for another path. */
  readonly round?: string
  /** If true, the data of the former path stays until that of a new path arrives, as while the user types a filter. */
  readonly keepsLast?: boolean
  /**
   * `leastMs` and `mostMs` are the shortest and the longest pause between two loads. Within these limits, the pause
   * depends on how long the loads take.
   */
  readonly leastMs?: number
  readonly mostMs?: number
}

const reloads = new Set<(isOutdated?: boolean) => Promise<void>>()
let settledMs = 0

/** Reloads the data of everything on the page at once. */
export function reloadAll(): void {
  for (const reload of reloads) void reload()
}

/** Does the same after a change of the cluster's state, and marks the data as outdated meanwhile. */
export function reloadOutdated(): void {
  settledMs = Date.now() + SETTLING_MS
  for (const reload of reloads) void reload(true)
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
  const { once = false, round = '', keepsLast = false, leastMs = 0, mostMs = Number.POSITIVE_INFINITY } = options
  const [state, setState] = useState<Loaded<T> & { key?: string }>({})
  const key = `${path} ${round}`
  useEffect(() => {
    if (path === null) return
    let timer: number | undefined
    let lastTookMs = 0
    let request = new AbortController()
    const end = () => {
      clearTimeout(timer)
      request.abort()
    }
    const load = async (isOutdated = false) => {
      end()
      if (isOutdated) setState((last) => ({ ...last, isOutdated }))
      request = new AbortController()
      const { signal } = request
      const startMs = Date.now()
      timer = setTimeout(
        () => setState((last) => ({ ...((keepsLast || last.key === key) && last), key, isLate: true })),
        LATE_MS,
      )
      try {
        const data = await call<T>('GET', path, undefined, signal)
        setState({ key, data, atMs: Date.now() })
        if (once) {
          reloads.delete(load)
          return end()
        }
      } catch (cause) {
        if (signal.aborted) return
        const error = cause as ApiError
        setState((last) => ({ ...(error.isOutage && last.key === key && last), key, error, isLate: false }))
      }
      const tookMs = Date.now() - startMs
      if (signal.aborted) return
      clearTimeout(timer)
      const pauseMs = Math.min(mostMs, Math.max(leastMs, restMs(Date.now() < settledMs ? 0 : tookMs, lastTookMs)))
      timer = setTimeout(() => document.hidden || load(), pauseMs)
      lastTookMs = tookMs
    }
    reloads.add(load)
    void load()
    return () => {
      reloads.delete(load)
      end()
    }
  }, [key, once, leastMs, mostMs])
  return keepsLast || state.key === key ? state : {}
}

export const AboutContext = createContext<About | undefined>(undefined)
export const useAbout = (): About => useContext(AboutContext)!
