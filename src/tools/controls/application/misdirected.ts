// Finds the topic names that the test and its application do not agree on.

import type { ComingWrites } from '../../../api/activity/coming-writes.ts'
import { lookAlike } from '../../../base/nearest-name.ts'
import { listed } from '../../../base/words.ts'
import { clientText } from '../../../clients/identity.ts'
import type { KnownGroups } from './known-groups.ts'

/** Says where clients have written instead, for a topic that none has written to in this test. */
export function writtenElsewhere(coming: ComingWrites, topic: string): string | undefined {
  const written = coming.writersOfTest()
  if (written.size === 0 || written.has(topic)) return undefined
  const near = lookAlike([...written.keys()], topic)
  return near === undefined
    ? `clients have written only to ${listed(written.keys())}`
    : `${clientText(written.get(near)!)} has written to ${near}, not to ${topic}`
}

/** Names a group that reads a look-alike of a topic that none reads. */
export function readElsewhere(known: KnownGroups, topic: string): string | undefined {
  const readers = known.readers()
  const near = readers.has(topic) ? undefined : lookAlike([...readers.keys()], topic)
  return near && `group ${readers.get(near)} reads ${near}, not ${topic}`
}
