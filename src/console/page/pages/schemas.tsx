import { useMemo } from 'preact/hooks'
import type { SchemaVersion, Subject } from '../../answers.ts'
import { change, link, useAddress, withQuery } from '../address.ts'
import { useAbout, useLoad } from '../api.ts'
import { Select } from '../parts/fields.tsx'
import { indentedText, jsonProblem } from '../parts/json.ts'
import { Empty, Facts, Heading, Show, useFilter } from '../parts/layout.tsx'
import { type LinePair, sideBySide } from '../parts/side-by-side.ts'
import { named } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'

const MAX_LINES = 5000

export function SchemasPage() {
  const { hasRegistry } = useAbout()
  const loaded = useLoad<string[]>(hasRegistry ? 'subjects' : null)
  const [matches, filter] = useFilter('Filter subjects')
  return (
    <>
      <Heading title="Schemas" />
      {hasRegistry ? (
        <>
          <div class="toolbar">{filter}</div>
          <Show loaded={loaded}>
            {(subjects) => (
              <Table
                label="Subjects"
                rows={subjects.filter((name) => matches(name))}
                keyOf={(name) => name}
                empty={subjects.length > 0 ? 'No subject matches the filter.' : 'No schema is registered yet.'}
                columns={[
                  {
                    name: 'Subject',
                    style: 'fill',
                    cell: (name) => <a href={link('subject', { name })}>{named(name)}</a>,
                  },
                ]}
              />
            )}
          </Show>
        </>
      ) : (
        <Empty>
          There is no schema registry. Start with <code>--schema-registry</code> to see schemas and decoded records.
        </Empty>
      )}
    </>
  )
}

export function SubjectPage() {
  const { name = '' } = useAddress().query
  return (
    <>
      <Heading title={named(name)} parent={['Schemas', link('schemas')]} />
      <Show loaded={useLoad<Subject>(withQuery('subject', { name }))}>{(subject) => <Versions {...subject} />}</Show>
    </>
  )
}

function linesOf(version: SchemaVersion | undefined): string[] {
  if (version === undefined) return []
  const { schema } = version
  return (jsonProblem(schema) ? schema : indentedText(schema)).trimEnd().split(/\r?\n/, MAX_LINES + 1)
}

function Versions({ name, versions, compatibility }: Subject) {
  const options = versions.map(String)
  const { left = options.at(-2), right = options.at(-1) } = useAddress().query
  const useVersion = (version: string | undefined) =>
    useLoad<SchemaVersion>(version ? withQuery('subject/version', { name, version }) : null, { once: true })
  const [older, newer] = [useVersion(left), useVersion(right)]
  const pairs = useMemo(
    () => sideBySide(linesOf(older.data ?? newer.data), linesOf(newer.data)),
    [older.data, newer.data],
  )
  const side = (which: 'left' | 'right', { version, id }: SchemaVersion): Column<LinePair> => ({
    name: which,
    head: `Version ${version}, schema ${id}`,
    style: 'mono line',
    cell: (pair) => {
      const Mark = !pair.isChanged || pair[which] === undefined ? 'span' : which === 'left' ? 'del' : 'ins'
      return <Mark>{pair[which]}</Mark>
    },
  })
  const rows = pairs.slice(0, MAX_LINES).map((pair, index) => ({ ...pair, index }))
  return (
    <>
      <Facts
        facts={{ Type: newer.data?.type ?? '–', Versions: versions.length, Compatibility: compatibility ?? '–' }}
      />
      {versions.length > 1 && (
        <div class="toolbar" key={`${left} ${right}`}>
          <Select
            label="Compare version"
            name="left"
            options={options}
            initial={left}
            onChange={(to) => change({ left: to })}
          />
          <Select
            label="With version"
            name="right"
            options={options}
            initial={right}
            onChange={(to) => change({ right: to })}
          />
        </div>
      )}
      <Show loaded={older.error ? older : newer}>
        {(shown) => (
          <Table<(typeof rows)[number]>
            label="Schema"
            first={Number.POSITIVE_INFINITY}
            rows={rows}
            keyOf={({ index }) => index}
            columns={[...(older.data ? [side('left', older.data)] : []), side('right', shown)]}
          />
        )}
      </Show>
      {pairs.length > MAX_LINES && <p class="note">Only the first {MAX_LINES} lines are shown.</p>}
    </>
  )
}
