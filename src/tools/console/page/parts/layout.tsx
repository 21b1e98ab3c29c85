import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import { capitalized, sentence } from '../../sentence.ts'
import { change, changedLink, type Query, useAddress } from '../address.ts'
import type { Loaded } from '../api.ts'
import { clockTime, count } from '../format.ts'

interface Children {
  readonly children?: ComponentChildren
}

interface HeadingProps extends Children {
  readonly title: string
  /** A link to the parent page. For example, the page of a topic links to the Topics list. */
  readonly parent?: readonly [name: string, href: string]
}

/** Shows the title of a page. The children are the page's action buttons. */
export function Heading({ title, parent, children }: HeadingProps) {
  useEffect(() => {
    document.title = `${title} · Odradek`
  }, [title])
  return (
    <div class="heading">
      <div class="title">
        {parent && <a href={parent[1]}>{parent[0]}</a>}
        <h1>{title}</h1>
      </div>
      <div class="actions">{children}</div>
    </div>
  )
}

export const Section = ({ title, actions, children }: Children & { title: string; actions?: ComponentChildren }) => (
  <section>
    <div class="heading">
      <h2>{title}</h2>
      <div class="actions">{actions}</div>
    </div>
    {children}
  </section>
)

export const Empty = ({ children }: Children) => <p class="empty">{children}</p>

export const Notice = ({ tone = 'warn', children }: Children & { tone?: 'warn' | 'bad' }) => (
  <p class={`notice ${tone}`} role="alert">
    {children}
  </p>
)

/** Shows a button that reveals more rows, below a list that is only partly shown. */
export const More = ({ shown, total, onMore }: { shown: number; total: number; onMore(shown: number): void }) =>
  total > shown ? (
    <p class="more">
      {count(shown)} of {count(total)}
      <button type="button" onClick={() => onMore(Math.max(100, 2 * shown))}>
        Show more
      </button>
    </p>
  ) : null

/** Shows messages about the data that is missing because the cluster did not answer or refused a request. */
export const Unchecked = ({ unchecked }: { unchecked: readonly string[] }) =>
  unchecked.length > 0 ? <p class="notice idle">{unchecked.map(sentence).join(' ')}</p> : null

/** While this is anywhere on the page, no mark is green. */
export const InDoubt = () => <span class="in-doubt" hidden />

/** Renders `children` with the data once it has loaded. Shows a notice if loading has failed or is slow. */
export function Show<T>({ loaded, children }: { loaded: Loaded<T>; children(data: T): ComponentChildren }) {
  const { data, error, atMs, isLate, isOutdated } = loaded
  return (
    <>
      {error?.isOutage && (
        <Notice tone="bad">
          <strong>No connection.</strong> {capitalized(error.message)}{' '}
          {atMs !== undefined && `This is the state of ${clockTime(atMs)}. `}The page keeps trying.
        </Notice>
      )}
      {isLate && !error && atMs !== undefined && (
        <Notice>The cluster is slow to answer. This is the state of {clockTime(atMs)}.</Notice>
      )}
      {(isLate || isOutdated || error?.isOutage) && <InDoubt />}
      {error && !error.isOutage && <Empty>{error.message}</Empty>}
      {data !== undefined ? children(data) : !error && <p class="loading">Loading…</p>}
    </>
  )
}

/** Shows a row of labelled figures. */
export const Facts = ({ facts }: { facts: Readonly<Record<string, ComponentChildren>> }) => (
  <dl class="facts">
    {Object.entries(facts).map(([name, value]) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>{value}</dd>
      </div>
    ))}
  </dl>
)

/** Returns the tab that is selected in the page's URL, and the links to all tabs. The first tab is the default. */
export function useTabs<const Name extends string>(names: readonly Name[], reset: Query = {}) {
  const { query } = useAddress()
  const current = names.find((name) => name.toLowerCase() === query.tab) ?? names[0]!
  const links = (
    <nav class="tabs" aria-label="Parts of this page">
      {names.map((name) => (
        <a
          key={name}
          href={changedLink({ ...reset, tab: name === names[0] ? undefined : name.toLowerCase() })}
          aria-current={name === current ? 'page' : undefined}
        >
          {name}
        </a>
      ))}
    </nav>
  )
  return [current, links] as const
}

/**
 * Lets the user filter a list by a search term, which is kept in the URL. Returns `[matches, field]`.
 * `matches(...texts)` tests whether any of the texts contains the term. `field` is the search box to render.
 */
export function useFilter(label: string) {
  const { q = '' } = useAddress().query
  const wanted = q.trim().toLowerCase()
  const field = (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={q}
      onInput={({ currentTarget }) => change({ q: currentTarget.value || undefined })}
    />
  )
  return [(...texts: string[]) => texts.some((text) => text.toLowerCase().includes(wanted)), field] as const
}

/** A checkbox whose state is a parameter of the URL. */
export function Option({ name, label }: { name: string; label: string }) {
  const isOn = useAddress().query[name] !== undefined
  return (
    <label class="check">
      <input type="checkbox" checked={isOn} onChange={() => change({ [name]: isOn ? undefined : 1 })} />
      {label}
    </label>
  )
}
