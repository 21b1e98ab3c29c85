import type { ComponentType } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { About } from '../answers.ts'
import { link, useAddress } from './address.ts'
import { AboutContext, useLoad } from './api.ts'
import { logOut } from './login.ts'
import { AccessPage } from './pages/access.tsx'
import { BrokerPage } from './pages/broker.tsx'
import { ChaosPage } from './pages/chaos.tsx'
import { ClientPage, ClientsPage } from './pages/clients.tsx'
import { ClusterPage } from './pages/cluster.tsx'
import { ControlsPage } from './pages/controls.tsx'
import { FlowPage } from './pages/flow.tsx'
import { GroupPage } from './pages/group.tsx'
import { GroupsPage } from './pages/groups.tsx'
import { OverviewPage } from './pages/overview.tsx'
import { SchemasPage, SubjectPage } from './pages/schemas.tsx'
import { TopicPage } from './pages/topic.tsx'
import { TopicsPage } from './pages/topics.tsx'
import { TracePage } from './pages/trace.tsx'
import { TransactionsPage } from './pages/transactions.tsx'
import { OpenedDialog } from './parts/action.tsx'
import { Empty, Heading, Show } from './parts/layout.tsx'
import { FindingCount, MOST_STATE_MS, StateLine, useWatch, WatchContext } from './parts/state-line.tsx'
import { ThemeChoice } from './parts/theme.tsx'
import { Toasts } from './parts/toasts.tsx'

/**
 * The sections of the navigation menu. Each section maps URL paths to the components of its pages. The menu links to
 * the first page of each section.
 */
const SECTIONS: Readonly<Record<string, Readonly<Record<string, ComponentType>>>> = {
  Overview: { '': OverviewPage },
  Flow: { flow: FlowPage },
  Trace: { trace: TracePage },
  Topics: { topics: TopicsPage, topic: TopicPage },
  Groups: { groups: GroupsPage, group: GroupPage },
  Transactions: { transactions: TransactionsPage },
  Schemas: { schemas: SchemasPage, subject: SubjectPage },
  Clients: { clients: ClientsPage, client: ClientPage },
  Cluster: { cluster: ClusterPage, broker: BrokerPage },
  Access: { access: AccessPage },
  Controls: { controls: ControlsPage },
  Chaos: { chaos: ChaosPage },
}

export function App() {
  const { path, query } = useAddress()
  const about = useLoad<About>('about', { mostMs: MOST_STATE_MS })
  const watched = useWatch()
  const [isLeaving, setIsLeaving] = useState(false)
  const leave = () => {
    setIsLeaving(true)
    logOut()
  }
  const main = useRef<HTMLElement>(null)
  const current = Object.values(SECTIONS).find((pages) => Object.hasOwn(pages, path))
  const Page = current?.[path] ?? NoPage
  const place = `${path} ${query.name ?? query.id}`
  const shownPlace = useRef(place)
  useEffect(() => {
    if (shownPlace.current === place) return
    shownPlace.current = place
    // Move the focus to the new page's content, so that screen readers and the Tab key start there, as after a page
    // load.
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [place])
  useEffect(() => addEventListener('keydown', focusFilter), [])
  // On a phone the sections are one row that scrolls.
  useEffect(() => {
    const shown = document.querySelector<HTMLElement>('.side [aria-current]')
    const row = shown?.parentElement
    row?.scrollTo({ left: shown!.offsetLeft - (row.clientWidth - shown!.offsetWidth) / 2 })
  }, [current])
  return (
    <WatchContext.Provider value={watched}>
      <header class="side">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to the page
        </button>
        <a class="brand" href={link('')}>
          <img src="icon.svg" alt="" width="20" height="20" />
          Odradek
        </a>
        <nav aria-label="Sections">
          {Object.entries(SECTIONS).map(([name, pages]) => (
            <a key={name} href={link(Object.keys(pages)[0]!)} aria-current={pages === current ? 'page' : undefined}>
              {name}
              {name === 'Overview' && <FindingCount />}
            </a>
          ))}
        </nav>
        <div class="about">
          {about.data?.isReadOnly && <span class="tag">Read-only</span>}
          {about.data?.user && <span>Logged in as {about.data.user}</span>}
          {about.data?.hasLogin && (
            <button type="button" class="quiet" onClick={leave}>
              Log out
            </button>
          )}
          <ThemeChoice />
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        {isLeaving ? (
          <LoggingOut />
        ) : about.data ? (
          <AboutContext.Provider value={about.data}>
            <StateLine />
            <Page key={place} />
            <OpenedDialog />
          </AboutContext.Provider>
        ) : about.error?.isLoggedOut ? (
          <LoggedOut reason={about.error.message} />
        ) : (
          <Show loaded={about}>{() => null}</Show>
        )}
      </main>
      <Toasts />
    </WatchContext.Provider>
  )
}

/** Moves the focus to the page's filter when the user presses the key `/`. */
function focusFilter(event: KeyboardEvent): void {
  if (event.key !== '/' || (event.target as Element).closest('input, textarea, select, dialog')) return
  const filter = document.querySelector<HTMLElement>('input[type=search]')
  if (filter) event.preventDefault()
  filter?.focus()
}

const LoggingOut = () => (
  <>
    <Heading title="Logging out…" />
    <Empty>
      You stay logged in until the console answers. <a href=".">Reload</a>
    </Empty>
  </>
)

const LoggedOut = ({ reason }: { reason: string }) => (
  <>
    <Heading title="You are not logged in." />
    <Empty>
      {reason} <a href=".">Log in</a>
    </Empty>
  </>
)

const NoPage = () => (
  <>
    <Heading title="No such page" />
    <Empty>
      This address is not part of the console. Go to the <a href={link('')}>overview</a>.
    </Empty>
  </>
)
