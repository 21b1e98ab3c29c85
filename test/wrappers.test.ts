// The Python, JUnit and Go packages each have a hand-written client for the broker's HTTP control API. These tests scan
// each client's source code, to check that it covers every route and field of the OpenAPI description. The tests that
// actually run the clients are in compat/packages/pip, compat/packages/junit and compat/clients/go.
import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { startBroker } from '../src/index.ts'

interface Operation {
  parameters?: { name: string; in: string }[]
  requestBody?: { content: Record<string, { schema: { properties: object } }> }
}
type Description = { paths: Record<string, Record<string, Operation>> }

const sourceIn = (folder: string, extension: string) =>
  readdirSync(folder)
    .filter((name) => name.endsWith(extension))
    .map((name) => readFileSync(`${folder}/${name}`, 'utf8'))
    .join('\n')

const withoutNames = (route: string) => route.replace(/\{\w+}/g, '{}')

/** Returns the HTTP routes that appear in the source code as quoted strings, such as "GET /faults/{id}". */
const quotedRoutes = (source: string) =>
  [...source.matchAll(/"([A-Z]+ \/[^"]*)"/g)].map(([, route]) => withoutNames(route!))

/** Returns the HTTP routes that Python source code calls in the form `_http.get("faults", self.id, hits=times)`. */
function pythonRoutes(source: string) {
  return [...source.matchAll(/_http\.(get|post|delete)\w*\(((?:\s*[\w."-]+\s*[,)])+)/g)].map(([, method, list]) => {
    const segments = list!.match(/[\w."-]+/g)!.map((part) => (part.startsWith('"') ? part.slice(1, -1) : '{}'))
    return `${method!.toUpperCase()} /${segments.join('/')}`
  })
}

const snakeCase = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
const WRAPPERS = [
  { language: 'Python', source: sourceIn('python/odradek', '.py'), routesOf: pythonRoutes, spell: snakeCase },
  { language: 'JUnit', source: sourceIn('java/src/main/java/odradek/junit', '.java') },
  { language: 'Go', source: sourceIn('go', '.go') },
]

t.test(
  "the wrapper libraries for other languages match the OpenAPI description of the broker's HTTP control API",
  async (t) => {
    const broker = await startBroker({ controls: 0 })
    t.teardown(() => broker.stop())
    const { paths } = (await (await fetch(`${broker.controlsUrl}/openapi.json`)).json()) as Description
    const operations = Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { parameters = [], requestBody }]) => ({
        route: withoutNames(`${method.toUpperCase()} ${path}`),
        fields: [
          ...parameters.filter((parameter) => parameter.in === 'query').map(({ name }) => name),
          ...Object.keys(requestBody?.content['application/json']?.schema.properties ?? {}),
        ],
      })),
    )
    // Only Node.js has defineTopic, whose settings `create` carries.
    const fields = [...new Set(operations.flatMap(({ fields }) => fields))].filter((name) => name !== 'create')
    t.ok(fields.includes('timeoutMs') && fields.includes('delayMs'), 'the fields of queries and of bodies are found')

    for (const { language, source, routesOf = quotedRoutes, spell = (name: string) => `"${name}"` } of WRAPPERS) {
      const described = operations.map(({ route }) => route).sort()
      t.same(
        [...new Set(routesOf(source))].sort(),
        described,
        `the package for ${language} calls each route, and no other`,
      )
      const missing = fields.filter((name) => !source.includes(spell(name)))
      t.same(missing, [], `the package for ${language} names each field`)
    }

    // connect() takes the fields and results of a route from the table of routes.
    const ofConnect =
      readFileSync('src/entry/library/connect.ts', 'utf8') + sourceIn('src/tools/controls/remote', '.ts')
    const exact = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((one) => `${one.toUpperCase()} ${path}`),
    )
    const called = new Set([...ofConnect.matchAll(/'([A-Z]+ \/[^']*)'/g)].map(([, route]) => route))
    // The services of Node.js belong to a fixture, which asks them itself.
    called.add('POST /test/answer')
    t.same([...called].sort(), exact.sort(), 'connect calls each route, and no other')
  },
)

t.test('java/pom.xml gives the JUnit jar the same version as package.json', async (t) => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  t.equal(/>odradek-junit<\/artifactId>\s*<version>(.*)</.exec(readFileSync('java/pom.xml', 'utf8'))?.[1], version)
})

t.test('the Helm chart has the same version as package.json', async (t) => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  t.match(readFileSync('deploy/helm/Chart.yaml', 'utf8'), `\nversion: ${version}\nappVersion: ${version}\n`)
})
