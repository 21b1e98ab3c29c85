import { EventBuilder } from '../../../journal/event-builder.ts'
import { JournalMerge } from '../../../journal/merge.ts'
import type { Journals } from '../../controls/journals.ts'
import type { History } from './history.ts'

/** Returns a function that takes over from the brokers' journals for which groups each client has read a partition. */
export function readerGroups(history: History, journals: Journals): () => void {
  const [merge, builder] = [new JournalMerge(), new EventBuilder()]
  return () => {
    // Only a client id in several groups leaves anything to find out.
    if (![...history.clients.values()].some(({ groupIds }) => groupIds.size > 1)) return
    for (const { nodeId, pages } of journals.readAfter((nodeId) => merge.cursorOf(nodeId)))
      for (const page of pages) merge.add(nodeId, page)
    for (const event of builder.tell(merge.take(true))) {
      if ((event.kind !== 'began' && event.kind !== 'received') || event.isTool || history.isFull) continue
      history.find(event.topic, undefined, event.partition)?.readBy(event.clientId, event.groupIds)
    }
  }
}
