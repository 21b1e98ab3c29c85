import type { Group, NextRecords } from '../../answers.ts'
import { change, topicLink, withQuery } from '../address.ts'
import { call, useAbout, useLoad } from '../api.ts'
import { count, time } from '../format.ts'
import { ActionDialog } from '../parts/action.tsx'
import { Notice, Show, Unchecked } from '../parts/layout.tsx'

/**
 * A dialog that makes a consumer group skip its next record in one partition, by advancing the group's committed
 * offset.
 *
 * @param place the partition, such as `orders:0`. Where the group has no commit, its offset follows: `orders:0:42`
 */
export function SkipRecord({ group, place }: { group: Group; place: string }) {
  const { id, members } = group
  const [topic = '', partition, offset] = place.split(':')
  const { committed } = group.partitions.find((one) => one.topic === topic && String(one.partition) === partition) ?? {}
  const loaded = useLoad<NextRecords>(withQuery('group/next-records', { id, topic, partition, offset }))
  // The loaded list of records may be stale, so ignore records below the committed offset. Skipping a record commits
  // the offset that follows it, so skipping such an old record could move the group backwards.
  const record = loaded.data?.records.find(({ offset }) => offset >= (committed ?? 0))
  const run = async () => {
    const { partition, offset } = record!
    await call('POST', 'group/offsets', { id, offsets: [{ topic, partition, offset: offset + 1 }] })
    return `Group ${id} skips offset ${offset} of ${topic}-${partition}.`
  }
  if (useAbout().isReadOnly) return null
  return (
    <ActionDialog
      label="Skip this record"
      title={`Skip a record of ${topic}-${partition}`}
      isBlocked={members.length > 0 || record === undefined}
      run={run}
      onClose={() => change({ skip: undefined })}
    >
      {members.length > 0 && <Notice>The group has members. Stop its consumers before you skip the record.</Notice>}
      <Show loaded={loaded}>
        {({ unchecked }) =>
          record ? (
            <p class="sentence">
              The group reads{' '}
              <a
                href={topicLink(topic, {
                  partition,
                  from: 'offset',
                  at: record.offset,
                  record: `${partition}:${record.offset}`,
                })}
              >
                the record at offset {count(record.offset)}
              </a>{' '}
              next, whose time is {time(record.timestamp)}. After the skip, the group continues at offset{' '}
              {count(record.offset + 1)}. The record stays in the topic, and the other partitions do not change.
            </p>
          ) : unchecked.length > 0 ? (
            <Unchecked unchecked={unchecked} />
          ) : committed === null && offset === undefined ? (
            <p>The group has no commit here, so its next record is unknown. Reset its offsets instead.</p>
          ) : (
            <p>{group.isLagMissing ? 'The partition does not answer.' : 'No record waits in this partition.'}</p>
          )
        }
      </Show>
    </ActionDialog>
  )
}
