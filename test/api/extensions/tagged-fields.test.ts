import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { API_TABLE } from '../../../protocol/api/index.ts'
import { RegisterBrokerRecord } from '../../../protocol/metadata/00-register-broker-record.ts'
import { BrokerRegistrationChangeRecord } from '../../../protocol/metadata/17-broker-registration-change-record.ts'
import type { NamedField, Type } from '../../../protocol/schema/types.ts'
import { TransactionLogValue } from '../../../protocol/transaction/transaction-log.ts'

const FIRST_OWN_TAG = 10_000

function fieldsIn(type: Type): NamedField[] {
  if (type.kind === 'array') return fieldsIn(type.element)
  return type.kind === 'struct' ? type.fields.flatMap((field) => [field, ...fieldsIn(field[1].type)]) : []
}

t.test('the page of the protocol extensions has each tagged field that Odradek adds', async (t) => {
  const messages = [
    ...API_TABLE.flatMap(({ request, response }) => [request, response]),
    TransactionLogValue,
    RegisterBrokerRecord,
    BrokerRegistrationChangeRecord,
  ]
  const own = messages.flatMap(({ name, struct }) =>
    fieldsIn(struct)
      .filter(([, { tag = 0 }]) => tag >= FIRST_OWN_TAG)
      .map(([field, { tag, since }]) => `| ${name} | \`${field}\` | ${tag} | ${since} |`),
  )
  t.same(readFileSync('docs/adr/0039-protocol-extensions.md', 'utf8').match(/^\| \w+ \| `\w+` \| \d+ \| \d+ \|/gm), own)

  const sources = readdirSync('protocol', { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'))
  const declared = sources.flatMap(
    (path) => readFileSync(`protocol/${path}`, 'utf8').match(/\.tag\(\s*[\d_]{5}/g) ?? [],
  )
  t.equal(declared.length, own.length, 'no other message has such a field')
})
