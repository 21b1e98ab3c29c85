import type { InferredOptionTypes, Options } from 'yargs'
import { fieldsByPlace, namesInPath } from '../../http/endpoint.ts'
import type { Field, Fields } from '../../http/fields.ts'
import { ROUTES } from '../../tools/instruments/http-routes.ts'
import { type ArgumentsOf, type Command, command, commandGroup } from './common/command.ts'
import { CommandError } from './common/command-error.ts'

type Route = (typeof ROUTES)[number]

const CONTROL_OPTIONS = {
  at: {
    type: 'string',
    default: process.env.ODRADEK_CONTROLS || 'localhost:9404',
    defaultDescription: '$ODRADEK_CONTROLS, or localhost:9404',
    describe: 'address of the controls of the broker',
  },
  token: { type: 'string', describe: 'odradek.controls.token of the broker' },
} as const

function operation(route: Route): Command<InferredOptionTypes<typeof CONTROL_OPTIONS>> {
  const required = Object.entries(route.fields ?? {}).filter(([, { required }]) => required)
  const words = [...namesInPath(route.path), ...required.map(([name]) => name)].map((name) => ` <${kebab(name)}>`)
  return command(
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
    (args) => ask(route, args),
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
async function ask(route: Route, args: ArgumentsOf<typeof CONTROL_OPTIONS> & Record<string, unknown>): Promise<void> {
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
      `Nothing answers at ${args.at}: start the broker with --controls PORT, and name that address in --at.`,
    )
  })
  const json: unknown = await response.json().catch(() => {
    throw new CommandError(`${args.at} has no controls: start the broker with --controls PORT.`)
  })
  if (!response.ok) throw new CommandError((json as { readonly error: string }).error)
  process.stdout.write(`${JSON.stringify(json, null, 2)}\n`)
}

/**
 * Implements `odradek control OPERATION`, which calls the HTTP API through which tests control a broker. A broker
 * serves that API if it was started with --controls. The API can inject faults, advance the clock and reset the broker.
 */
export const controlCommand = commandGroup(
  'control',
  'make a broker under test misbehave, set its clock, see and reset what it holds',
  CONTROL_OPTIONS,
  ROUTES.map(operation),
)
