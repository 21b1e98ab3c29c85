// The state of a page is kept in the URL, so that users can share links to it. The state comes after the #. Browsers do
// not send that part of a URL to the server, so the links work behind any proxy.
import { useEffect, useState } from 'preact/hooks'

export type Query = Readonly<Record<string, string | number | null | undefined>>

export interface Address {
  readonly path: string
  readonly query: Readonly<Record<string, string>>
}

export function withQuery(path: string, query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value]) => (value == null ? [] : [[name, String(value)]]))
  return pairs.length === 0 ? path : `${path}?${new URLSearchParams(pairs)}`
}

export const link = (path: string, query?: Query): string => `#/${withQuery(path, query)}`
export const topicLink = (name: string, query?: Query): string => link('topic', { name, ...query })
export const groupLink = (id: string): string => link('group', { id })
export const clientLink = (id: string): string => link('client', { id })

export function currentAddress(): Address {
  const [, path = '', search] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash)!
  return { path, query: Object.fromEntries(new URLSearchParams(search)) }
}

/** Returns the page's current URL with the given parameters changed. The value undefined removes a parameter. */
export function changedLink(changes: Query): string {
  const { path, query } = currentAddress()
  return link(path, { ...query, ...changes })
}

export const go = (to: string): void => location.assign(to)

/** Changes parameters in the page's URL without adding an entry to the browser's history. */
export const change = (changes: Query): void => location.replace(changedLink(changes))

export function useAddress(): Address {
  const [, setHash] = useState(location.hash)
  useEffect(() => {
    const update = () => setHash(location.hash)
    update()
    addEventListener('hashchange', update)
    return () => removeEventListener('hashchange', update)
  }, [])
  return currentAddress()
}
