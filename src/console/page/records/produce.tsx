import type { Written } from '../../answers.ts'
import { call, topicPath, useAbout } from '../api.ts'
import { Action } from '../parts/action.tsx'
import { Checkbox, Input, numberOf, pairsOf, Select, type Values } from '../parts/fields.tsx'

export const writtenText = ({ topic, partition, offset }: Written): string =>
  `Written to ${topic}, partition ${partition}, offset ${offset}.`

export function Produce({ topic, onDone }: { topic: string; onDone(): void }) {
  const run = async ({ key, value = '', headers, partition, acks, subject, tombstone }: Values) => {
    const record = { key, value: tombstone ? null : value, headers: pairsOf(headers), partition: numberOf(partition) }
    const written = await call<Written>('POST', topicPath(topic, '/records'), { record, acks, subject })
    onDone()
    return writtenText(written)
  }
  return (
    <Action label="Produce" title={`Produce a record to ${topic}`} style="primary" isWide run={run}>
      <Input label="Key" name="key" hint="null" />
      <Input label="Value" name="value" rows={7} />
      <Input label="Headers" name="headers" rows={2} hint="name=value, one on each line" />
      <div class="row">
        <Input label="Partition" name="partition" type="number" min={0} hint="by the key" />
        <Select label="Acks" name="acks" options={['all', 'leader']} />
        {useAbout().hasRegistry && <Input label="Encode the value by subject" name="subject" hint="not encoded" />}
      </div>
      <Checkbox label="Tombstone: the value is null" name="tombstone" />
    </Action>
  )
}
