import type { ShownRecord, Written } from '../../answers.ts'
import { change, withQuery } from '../address.ts'
import { call, topicPath, useLoad } from '../api.ts'
import { count, dateTime } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Dialog } from '../parts/dialog.tsx'
import { Input, type Values } from '../parts/fields.tsx'
import { Facts, Notice, Show } from '../parts/layout.tsx'
import { Table } from '../parts/table.tsx'
import { DataLine, FullData } from './data.tsx'
import { download } from './download.ts'
import { writtenText } from './produce.tsx'

const TRANSACTIONS = {
  aborted: 'Its transaction was aborted: read_committed consumers skip this record.',
  unstable: 'A transaction at or before this record is still open: read_committed consumers wait for its end.',
}

interface RecordProps {
  readonly topic: string
  /** Partition and offset, such as 0:42. */
  readonly place: string
  onReplayed(): void
}

const close = () => change({ record: undefined })

export function RecordDrawer({ topic, place, onReplayed }: RecordProps) {
  const loaded = useLoad<ShownRecord>(withQuery(topicPath(topic, '/record'), { place }), { once: true })
  const replay = async ({ to }: Values) => {
    const written = await call<Written>('POST', topicPath(topic, '/replay'), { place, to })
    close()
    onReplayed()
    return writtenText(written)
  }
  return (
    <Dialog title={`Record of ${topic}`} style="drawer" onClose={close}>
      <Show loaded={loaded}>
        {(record) => (
          <>
            <Facts facts={{ Partition: record.partition, Offset: record.offset, Time: dateTime(record.timestamp) }} />
            {record.transaction !== null && record.transaction !== 'committed' && (
              <Notice>{TRANSACTIONS[record.transaction]}</Notice>
            )}
            <div class="actions">
              <Action label="Replay" title="Replay this record" run={replay}>
                <p>Writes the same key, value and headers as a new record, with the current time.</p>
                <Input label="To topic" name="to" initial={topic} required />
              </Action>
              <button type="button" onClick={() => download(topic, [record])}>
                Download
              </button>
            </div>
            <FullData name="Key" data={record.key} />
            <FullData name="Value" data={record.value} />
            {record.headerCount > 0 && <Headers {...record} />}
          </>
        )}
      </Show>
    </Dialog>
  )
}

const Headers = ({ headers, headerCount }: ShownRecord) => (
  <section>
    <h3>
      Headers {headers.length < headerCount && <small>{`the first ${headers.length} of ${count(headerCount)}`}</small>}
    </h3>
    <Table
      label="Headers"
      rows={headers}
      keyOf={(header) => headers.indexOf(header)}
      columns={[
        { name: 'Name', style: 'mono wrap', cell: ({ key }) => key },
        { name: 'Value', style: 'mono wrap', cell: ({ value }) => <DataLine data={value} /> },
      ]}
    />
  </section>
)
