import { existsSync, readFileSync } from 'node:fs'
import t from 'tap'

const read = (path: string): string => readFileSync(path, 'utf8')

const PATH =
  /^[\w.-]+(?:\/[\w.-]+)*(?:\/|\.(?:ts|js|json|md))$|^(?:protocol|src|test|bench|compat|scripts|docs)\/[\w./-]+$/
/**
 * Matches code identifiers in the documentation, such as `Log`, `Log.append` or `startBroker`. All-lowercase words are
 * not matched.
 */
const NAME = /^(?:[A-Z][a-z]\w*(?:\.#?\w+)?|[a-z]+[A-Z]\w*)$/
const NAME_AFTER_PATH = /^\w+(?:\.#?\w+)?$/

/**
 * Returns whether a source file declares `name`. The name is that of a function, constant or type, or it is a class
 * member written as `Class.member` or `Class.#member`.
 */
function declares(source: string, name: string): boolean {
  const [owner = '', member] = name.split('.')
  const kinds = 'function\\*?|const|class|interface|type'
  const start = `^(?:export )?(?:async )?(?:${kinds}) ${owner}\\b`
  if (member === undefined) return new RegExp(start, 'm').test(source)
  const body = new RegExp(`${start}[\\s\\S]*?^}`, 'm').exec(source)?.[0] ?? ''
  return new RegExp(`^  (?:(?:static|async|readonly|get|override) )*\\*?${member}\\b`, 'm').test(body)
}

/**
 * Checks the paths and identifiers that a Markdown text puts in backticks, and returns a message for each broken one.
 * - A path must exist.
 * - An identifier right after a path must be declared in that file.
 * - Any other identifier must be declared in one of the files named earlier in its paragraph, list item or table row.
 */
function wrongReferences(text: string): string[] {
  const found: string[] = []
  for (const block of text.replace(/^```[\s\S]*?^```/gm, '').split(/\n(?=\n|\d+\. |- |\|)/)) {
    const files: string[] = []
    let end = Number.NaN
    for (const { 0: span, 1: code = '', index } of block.matchAll(/`([^`]+)`/g)) {
      const isAfterPath = block.slice(end, index).trim() === '' && index > end
      end = Number.NaN
      if (PATH.test(code)) {
        if (!existsSync(code)) found.push(`${code} does not exist`)
        else if (code.endsWith('.ts')) files.push(code)
        end = index + span.length
      } else if (isAfterPath ? NAME_AFTER_PATH.test(code) : NAME.test(code)) {
        const candidates = isAfterPath ? files.slice(-1) : files
        if (!candidates.some((file) => declares(read(file), code)))
          found.push(`${code} is not declared in ${candidates.join(', ') || 'a file named before it'}`)
      }
    }
  }
  return found
}

for (const page of ['ARCHITECTURE.md', 'src/README.md', 'src/tools/README.md']) {
  t.test(`the files that ${page} names exist, and declare the functions that ${page} attributes to them`, async (t) => {
    const text = read(page)
    t.ok([...text.matchAll(/\.ts`\s`/g)].length > 15, 'functions are named after their files')
    t.same(wrongReferences(text), [])
  })
}

t.test('the contents of src/README.md list each of its walks', async (t) => {
  const text = read('src/README.md')
  const all = (pattern: RegExp) => [...text.matchAll(pattern)].map(([, title]) => title).sort()
  t.same(all(/^ {2}- \[(.*)\]\(#/gm), all(/^## (.*)/gm))
})

t.test('wrongReferences() finds references to missing files and undeclared identifiers in Markdown', async (t) => {
  const partition = '`src/replica/partition.ts`'
  const check = (text: string, expected: string[]) => t.same(wrongReferences(text), expected, text)
  check(`${partition} \`Partition.apply\` and \`Partition.#becomeLeader\`, \`topicIdPartitionKey\``, [])
  check('1. `src/log/log.ts`\n   `Log` has the state `open`, see `src/log` and `acks=all`', [])
  check('`src/replica/room.ts` `Room`', [
    'src/replica/room.ts does not exist',
    'Room is not declared in a file named before it',
  ])
  check('`partition.ts`', ['partition.ts does not exist'])
  check(`${partition} \`Partition.bury\``, ['Partition.bury is not declared in src/replica/partition.ts'])
  check(`${partition} \`Log.append\``, ['Log.append is not declared in src/replica/partition.ts'])
  check(`${partition} \`bury\``, ['bury is not declared in src/replica/partition.ts'])
  check(`${partition} calls \`Partition.bury\``, ['Partition.bury is not declared in src/replica/partition.ts'])
  check(`\`src/log/log.ts\` ${partition} \`Log\``, ['Log is not declared in src/replica/partition.ts'])
  check(`${partition}\n\n\`Partition.apply\``, ['Partition.apply is not declared in a file named before it'])
  check(`- ${partition}\n- \`topicIdPartitionKey\``, ['topicIdPartitionKey is not declared in a file named before it'])
})
