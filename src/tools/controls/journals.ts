import type { JournalPage } from '../../../protocol/journal.ts'
import type { JournalRecorder } from '../../api/journal/recorder.ts'
import { pushBounded } from '../../base/bounded.ts'

/** How many journals of brokers that have since started again are kept. */
const MAX_FORMER = 8
const EVERYTHING = { group: () => true, topic: () => true, transactionalId: () => true }

type Cursor = Pick<JournalPage, 'journalId' | 'revision'>
const START: Cursor = { journalId: '', revision: 0 }

export interface NodePages {
  readonly nodeId: number
  readonly pages: readonly JournalPage[]
}

/** Holds the journals of the brokers in this process, also after a broker has been stopped or killed. */
export class Journals {
  readonly #latest = new Map<number, JournalRecorder>()
  #former: NodePages[] = []

  /** Of a former run only the pages are kept, since its recorder holds on to the whole broker. */
  readonly add = (nodeId: number, recorder: JournalRecorder): void => {
    const former = this.#latest.get(nodeId)
    if (former !== undefined) pushBounded(this.#former, { nodeId, pages: pagesOf(former) }, MAX_FORMER)
    this.#latest.set(nodeId, recorder)
  }

  /** The journals of one node come in the order of its runs. */
  read(): NodePages[] {
    return [...this.#former, ...this.readAfter(() => START)]
  }

  /** Returns what the latest run of each node has noted after a cursor. */
  readAfter(cursorOf: (nodeId: number) => Cursor): NodePages[] {
    return Array.from(this.#latest, ([nodeId, recorder]) => ({ nodeId, pages: pagesOf(recorder, cursorOf(nodeId)) }))
  }

  /** Keeps the entries, which `watch` may not have read yet, and which tell the group of each reader. */
  noteCleared(): void {
    this.#former = []
    for (const recorder of this.#latest.values()) recorder.noteCleared()
  }

  clear(): void {
    this.#former = []
    for (const recorder of this.#latest.values()) recorder.clear()
  }
}

function pagesOf(recorder: JournalRecorder, cursor = START): JournalPage[] {
  const pages = [recorder.page(cursor, EVERYTHING)]
  while (pages.at(-1)!.hasMore) pages.push(recorder.page(pages.at(-1)!, EVERYTHING))
  return pages
}
