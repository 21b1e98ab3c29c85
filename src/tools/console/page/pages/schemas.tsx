import { useRef, useState } from 'preact/hooks'
import type { Subject, Subjects, Topic } from '../../answers.ts'
import { change, link, topicLink, useAddress, withQuery } from '../address.ts'
import { topicPath, useAbout, useLoad } from '../api.ts'
import { count } from '../format.ts'
import { Select } from '../parts/fields.tsx'
import { Empty, Facts, Heading, More, Notice, Show, useFilter } from '../parts/layout.tsx'
import { named } from '../parts/status.tsx'
import { type Column, numbers, Table } from '../parts/table.tsx'
import { Copy } from '../records/copy.tsx'
import { topicOfSubject } from '../records/subjects.tsx'
import { Delete, Register, useVersion } from '../schemas/changes.tsx'
import { Diff, textOf } from '../schemas/diff.tsx'

const FIRST_SUBJECTS = 100
const MAX_SUBJECTS = 1000

type Row = Subjects['subjects'][number]

const COLUMNS: readonly Column<Row>[] = [
  {
    name: 'Subject',
    style: 'fill',
    cell: ({ name }) => <a href={link('subject', { name })}>{named(name)}</a>,
    sortBy: ({ name }) => name,
  },
  { name: 'Type', cell: ({ type }) => type, sortBy: ({ type }) => type },
  numbers('Version', ({ version }) => version),
  numbers('Schema id', ({ id }) => id, { format: String, style: 'minor' }),
  {
    name: 'Compatibility',
    style: 'minor',
    cell: ({ compatibility }) => compatibility ?? '–',
    sortBy: ({ compatibility }) => compatibility ?? '',
  },
]

export function SchemasPage() {
  const { hasRegistry } = useAbout()
  return (
    <>
      <Heading title="Schemas">{hasRegistry && <Register />}</Heading>
      {hasRegistry ? (
        <SubjectList />
      ) : (
        <Empty>
          There is no schema registry. Start with <code>--schema-registry</code> to see schemas and decoded records.
        </Empty>
      )}
    </>
  )
}

function SubjectList() {
  const [matches, filter] = useFilter('Filter subjects')
  const contains = useAddress().query.q?.trim()
  const [limit, setLimit] = useState(FIRST_SUBJECTS)
  const loaded = useLoad<Subjects>(withQuery('subjects/latest', { contains, limit }))
  // Remembers the previously loaded list. When the user changes the filter or asks for more rows, that list stays on
  // the page until the new list has loaded.
  const last = useRef(loaded)
  if (loaded.data || loaded.error) last.current = loaded
  return (
    <>
      <div class="toolbar">{filter}</div>
      <Show loaded={last.current}>
        {({ subjects, total }) => (
          <>
            <Table
              label="Subjects"
              first={MAX_SUBJECTS}
              rows={subjects.filter(({ name }) => matches(name))}
              keyOf={({ name }) => name}
              empty={contains ? 'No subject matches the filter.' : 'The schema registry lists no subjects.'}
              columns={COLUMNS}
            />
            {limit < MAX_SUBJECTS ? (
              <More shown={limit} total={total} onMore={(more) => setLimit(Math.min(more, MAX_SUBJECTS))} />
            ) : (
              total > limit && <p class="more">{`${count(limit)} of ${count(total)}. Filter to see the others.`}</p>
            )}
          </>
        )}
      </Show>
    </>
  )
}

export function SubjectPage() {
  const { name = '' } = useAddress().query
  const loaded = useLoad<Subject>(withQuery('subject', { name }))
  const latest = useVersion(name, loaded.data?.versions.at(-1)).data
  return (
    <>
      <Heading title={named(name)} parent={['Schemas', link('schemas')]}>
        {loaded.data && <Delete {...loaded.data} />}
        {latest && <Register subject={{ name, text: textOf(latest), version: latest.version }} />}
      </Heading>
      <Show loaded={loaded}>{(subject) => <Versions {...subject} />}</Show>
    </>
  )
}

function Versions({ name, versions, compatibility }: Subject) {
  const options = versions.map(String)
  const { query } = useAddress()
  const gone = [query.left, query.right].filter((one) => one && !options.includes(one))
  const right = query.right && !gone.includes(query.right) ? query.right : options.at(-1)!
  const left = query.left === undefined || gone.includes(query.left) ? options[options.indexOf(right) - 1] : query.left
  const [older, newer] = [useVersion(name, left), useVersion(name, right)]
  const topicName = topicOfSubject(name)
  const topic = useLoad<Topic>(topicName ? topicPath(topicName) : null).data
  return (
    <>
      <Facts
        facts={{
          Type: newer.data?.type ?? '–',
          Versions: versions.length,
          Compatibility: compatibility ?? '–',
          ...(topic && {
            Topic: (
              <span class="subjects">
                <a href={topicLink(topic.name)}>{topic.name}</a>
              </span>
            ),
          }),
        }}
      />
      {gone.length > 0 && (
        <Notice>
          {name} has no version {gone.join(' or ')}, which may have been deleted. This is version {right}.
        </Notice>
      )}
      <div class="toolbar versions" key={`${left} ${right}`}>
        {versions.length > 1 && (
          <>
            <Select
              label="Compare version"
              name="left"
              options={{ '': 'None', ...Object.fromEntries(options.map((each) => [each, each])) }}
              initial={left ?? ''}
              onChange={(to) => change({ left: to })}
            />
            <Select
              label="With version"
              name="right"
              options={options}
              initial={right}
              onChange={(to) => change({ left, right: to })}
            />
          </>
        )}
        {newer.data && <Copy what={`schema of version ${right}`} text={textOf(newer.data)} />}
      </div>
      <Show loaded={older.error ? older : newer}>
        {(shown) => <Diff key={`${left} ${right}`} older={older.data} newer={shown} />}
      </Show>
    </>
  )
}
