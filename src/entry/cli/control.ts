import type { Argv, CommandModule, Options } from 'yargs'
import { fieldsByPlace, namesInPath } from '../../http/endpoint.ts'
import type { Field, Fields } from '../../http/fields.ts'
import { ROUTES } from '../../tools/instruments/http-routes.ts'
import { CommandError } from './common/command-error.ts'

type Route = (typeof ROUTES)[number]

interface ControlArguments {
  readonly at: string
  readonly token: string | undefined
  readonly [option: string]: unknown
}

/**
 * Implements `odradek control OPERATION`, which calls the HTTP API through which tests control a broker. A broker
 * serves that API if it was started with --controls. The API can inject faults, advance the clock and reset the broker.
 */
export const controlCommand: CommandModule = {
  command: 'control',
  describe: 'make a broker under test misbehave, set its clock, see and reset what it holds',
  builder: (yargs) =>
    ROUTES.reduce(addOperation, yargs)
      .option('at', {
        type: 'string',
        default: process.env.ODRADEK_CONTROLS || 'localhost:9404',
        defaultDescription: '$ODRADEK_CONTROLS, or localhost:9404',
        describe: 'address of the controls of the broker',
      })
      .option('token', { type: 'string', describe: 'odradek.controls.token of the broker' })
      .demandCommand(1, `Missing command: control ${ROUTES.map(({ command }) => command).join(', ')}.`),
  handler: () => {},
}

function addOperation(yargs: Argv, route: Route): Argv {
  const required = Object.entries(route.fields ?? {}).filter(([, { required }]) => required)
  const words = [...namesInPath(route.path), ...required.map(([name]) => name)].map((name) => ` <${kebab(name)}>`)
  return yargs.command(
    `${route.command}${words.join('')}`,
    asHelp(route.doc),
    (one) => {
      for (const name of namesInPath(route.path)) one.positional(kebab(name), { type: 'string' })
      for (const [name, field] of Object.entries(route.fields ?? {})) {
        if (field.required) one.positional(kebab(name), optionOf(field))
        else one.option(kebab(name), optionOf(field))
      }
      return one
    },
    (args) => ask(route, args as unknown as ControlArguments),
  )
}

const optionOf = ({ type, doc }: Field) =>
  ({
    type: type === 'integer' || type === 'number' ? 'number' : type === 'boolean' ? type : 'string',
    describe: asHelp(doc),
  }) satisfies Options

const asHelp = (doc: string): string => doc[0]!.toLowerCase() + doc.slice(1).replace(/\.$/, '')

const kebab = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

/**
 * Returns the base URL of the HTTP API through which tests control a broker. `at` may be a port on localhost, a
 * `host:port` pair, or a URL.
 */
const originOf = (at: string): string =>
  at
    .replace(/\/$/, '')
    .replace(/^\d+$/, 'localhost:$&')
    .replace(/^(?!https?:\/\/)/, 'http://')

/** Sends one request to the HTTP API through which tests control a broker, and prints the response. */
async function ask(route: Route, args: ControlArguments): Promise<void> {
  const { method, path } = route
  const { query, body } = fieldsByPlace(route)
  const given = (fields: Fields) =>
    Object.fromEntries(Object.keys(fields).flatMap((name) => (args[name] === undefined ? [] : [[name, args[name]]])))
  const empty = namesInPath(path).find((name) => args[name] === '')
  if (empty !== undefined) throw new CommandError(`The ${kebab(empty)} must not be empty.`)
  const filled = path.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(String(args[name])))
  const search = new URLSearchParams(given(query) as Record<string, string>)
  const url = `${originOf(args.at)}${filled}${search.size > 0 ? `?${search}` : ''}`
  const headers = args.token === undefined ? {} : { authorization: `Bearer ${args.token}` }
  const sent = method === 'POST' && { body: JSON.stringify(given(body)) }
  const response = await fetch(url, { method, headers, ...sent }).catch(() => {
    throw new CommandError(
      `Nothing answers at ${args.at}: start the broker with --controls, and name its address in --at.`,
    )
  })
  const json: unknown = await response.json().catch(() => {
    throw new CommandError(`${args.at} has no controls: start the broker with --controls.`)
  })
  if (!response.ok) throw new CommandError((json as { readonly error: string }).error)
  process.stdout.write(`${JSON.stringify(json, null, 2)}\n`)
}
