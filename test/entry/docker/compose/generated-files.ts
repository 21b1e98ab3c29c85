// A property over generated compose files. It judges a result by the rules of Compose and KRaft, without the converter's code.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { parse, stringify } from 'yaml'
import { YamlFile } from '../../../../src/entry/cli/compose/yaml-file.ts'
import { Conversion } from '../../../../src/entry/docker/compose/convert.ts'

interface Definition {
  image: string
  profiles?: string[]
  networks?: string[] | Record<string, { aliases?: string[] } | null>
  depends_on?: string[] | Record<string, { condition: string }>
  environment?: string[] | Record<string, string | null>
  volumes?: string[]
}
type Services = Record<string, Definition>

const KAFKA = 'confluentinc/cp-kafka'
const IMAGES = {
  zk: 'zookeeper',
  k1: KAFKA,
  k2: KAFKA,
  k3: KAFKA,
  registry: 'confluentinc/cp-schema-registry',
  ui: 'provectuslabs/kafka-ui',
  app: 'shop',
}
const NAMES = Object.keys(IMAGES) as (keyof typeof IMAGES)[]
const PROFILE_CHOICES = [[], ['a'], ['b'], ['a', 'b']]
// The printer writes an anchor for an object that occurs twice, such as one of these.
const NETWORKS = [['back'], ['back', 'default'], { back: null, default: null }, { default: { aliases: ['other'] } }]
const CONDITIONS = [{ condition: 'service_started' }, { condition: 'service_healthy' }]

const traits = fc.record({
  profiles: fc.constantFrom([], [], [], [], ...PROFILE_CHOICES),
  networks: fc.option(fc.constantFrom<NonNullable<Definition['networks']>>(...NETWORKS), { freq: 2 }),
  awaited: fc.subarray(NAMES),
  condition: fc.option(fc.constantFrom(...CONDITIONS)),
  style: fc.constantFrom('alias', 'merge', 'list'),
  hasFiles: fc.boolean(),
})

const files = fc
  .record({
    order: fc.shuffledSubarray(NAMES, { minLength: 5 }),
    all: fc.array(traits, { minLength: NAMES.length, maxLength: NAMES.length }),
    hasAuthorizer: fc.boolean(),
    hasBlock: fc.boolean(),
    collectionStyle: fc.constantFrom('block', 'block', 'flow'),
  })
  .map(({ order, all, hasAuthorizer, hasBlock, collectionStyle }) => {
    const settings = {
      KAFKA_ZOOKEEPER_CONNECT: 'zk:2181',
      EMPTY: '',
      ...(hasAuthorizer && { KAFKA_AUTHORIZER_CLASS_NAME: 'kafka.security.authorizer.AclAuthorizer' }),
    }
    const list = Object.entries(settings).map((entry) => entry.join('='))
    const base = { image: KAFKA, environment: settings }
    const styles = { alias: base, merge: { '<<': base }, list: { image: KAFKA, environment: list } }
    const services = order.map((name, index) => {
      const { profiles, networks, awaited, condition, style, hasFiles } = all[index]!
      const mayAwait = (at: number) => at < index && [profiles.join(), ''].includes(all[at]!.profiles.join())
      const earlier = order.filter((other, at) => name !== 'zk' && awaited.includes(other) && mayAwait(at))
      const dependencies = condition ? Object.fromEntries(earlier.map((other) => [other, condition])) : earlier
      const definition = {
        ...(IMAGES[name] === KAFKA ? styles[style] : { image: IMAGES[name] }),
        ...(profiles.length > 0 && { profiles }),
        ...(networks && { networks }),
        ...(earlier.length > 0 && { depends_on: dependencies }),
        ...(hasFiles && { volumes: ['./files:/files'] }),
      }
      return [name, definition]
    })
    const file = {
      ...(hasBlock && { 'x-broker': base }),
      services: Object.fromEntries(services),
      networks: { back: null },
    }
    return stringify(file, { collectionStyle, nullStr: '' })
  })

const namesIn = (value: object = []): string[] => (Array.isArray(value) ? value : Object.keys(value))
const networksOf = ({ networks = ['default'] }: Definition) => namesIn(networks)
const variablesOf = ({ environment = {} }: Definition): Record<string, string | null> =>
  Array.isArray(environment) ? Object.fromEntries(environment.map((entry) => entry.split('='))) : environment

function votersOf(services: Services, broker: string): string[] {
  return variablesOf(services[broker]!).KAFKA_CONTROLLER_QUORUM_VOTERS?.match(/(?<=@)\w+/g) ?? [broker]
}

/** Plays `docker compose up`. A broker is healthy once it reaches a majority of its voters. */
function assertStarts(services: Services, chosen: readonly string[]): void {
  const wanted = Object.keys(services).filter(
    (name) => services[name]!.profiles?.some((one) => chosen.includes(one)) ?? true,
  )
  const started = new Set<string>()
  const isHealthy = (name: string) => {
    const voters = votersOf(services, name)
    const isNear = (voter: string) =>
      networksOf(services[voter]!).some((one) => networksOf(services[name]!).includes(one))
    return started.has(name) && 2 * voters.filter((voter) => started.has(voter) && isNear(voter)).length > voters.length
  }
  const mayStart = ({ depends_on: awaited = [] }: Definition) =>
    namesIn(awaited).every(
      (name) =>
        started.has(name) &&
        (Array.isArray(awaited) || awaited[name]!.condition === 'service_started' || isHealthy(name)),
    )
  for (const _ of wanted) for (const name of wanted) if (mayStart(services[name]!)) started.add(name)
  assert.deepEqual(wanted.filter(isHealthy), wanted, `with the profiles [${chosen}]`)
}

function assertKeeps(before: Services, after: Services): void {
  for (const [name, definition] of Object.entries(before)) {
    if (name === 'zk') continue
    const reached = Object.values(after).flatMap(({ networks = [] }) =>
      Object.entries(networks).flatMap(([network, entry]) => (entry?.aliases?.includes(name) ? network : [])),
    )
    if (name in after) reached.push(...networksOf(after[name]!))
    for (const network of networksOf(definition)) assert(reached.includes(network), `${name} has left ${network}`)
    if (definition.image !== KAFKA) continue
    const variables = variablesOf(after[name]!)
    assert.equal(variables.EMPTY, '')
    assert.equal(variables.KAFKA_AUTHORIZER_CLASS_NAME, variablesOf(definition).KAFKA_AUTHORIZER_CLASS_NAME)
    assert.doesNotMatch(variables.KAFKA_SUPER_USERS ?? '', /ANONYMOUS/)
  }
  if (before.app?.volumes && namesIn(before.app.depends_on).includes('zk')) assert('zk' in after)
}

/** Throws unless each file is converted well, or blocked for its networks or profiles. Counts the converted files. */
export async function checkGeneratedFiles(numRuns: number): Promise<number> {
  let converted = 0
  const property = fc.property(files, (text) => {
    const file = new YamlFile('file', text)
    const content = file.read()
    const conversion = new Conversion(content, 'odradek')
    conversion.run()
    const [before, after] = [text, file.print(content)].map((one) => parse(one, { merge: true }).services)
    const blocked = conversion.report.lines.filter((line) => line.startsWith('blocked'))
    for (const line of blocked) assert.match(line, /a common network|all their profiles/)
    if (blocked.length > 0) return
    converted++
    assertKeeps(before, after)
    for (const chosen of PROFILE_CHOICES) assertStarts(after, chosen)
  })
  await fc.assert(property, { numRuns })
  return converted
}
