import type { InferredOptionTypes, Options } from 'yargs'
import { type Json, printIndented } from '../../base/json/value.ts'
import { namesInPath } from '../../http/endpoint.ts'
import type { Field } from '../../http/fields.ts'
import { ROUTES } from '../../tools/controls/http/http-routes.ts'
import { argumentsOf, NoControls, requestRoute } from '../../tools/controls/remote/call-route.ts'
import { exactJsonOf } from '../../tools/records/read-parts.ts'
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
  const words = argumentsOf(route).map((name) => ` <${kebab(name)}>`)
  return command(
    `${route.command}${words.join('')}`,
    asHelp(route.doc),
    (one) => {
      for (const name of namesInPath(route.path)) one.positional(kebab(name), { type: 'string' })
      for (const [name, field] of Object.entries(route.fields ?? {})) {
        // Only the packages answer the questions that this field asks for.
        if (name === 'idle') continue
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

/** Sends one request to the HTTP API through which tests control a broker, and prints the response. */
async function ask(route: Route, args: ArgumentsOf<typeof CONTROL_OPTIONS> & Record<string, unknown>): Promise<void> {
  const { at, token } = args
  const empty = namesInPath(route.path).find((name) => args[name] === '')
  if (empty !== undefined) throw new CommandError(`The ${kebab(empty)} must not be empty.`)
  // Decoded records may have numbers that JSON.parse would round.
  const parse = (text: string) => (args.format === 'decoded' && exactJsonOf({ json: text })) || JSON.parse(text)
  const json = await requestRoute({ at, token }, route, args, parse).catch((error: Error) => {
    if (!(error instanceof NoControls)) throw new CommandError(error.message)
    throw new CommandError(
      error.hasAnswered
        ? `${at} has no controls: start the broker with --controls PORT.`
        : `Nothing answers at ${at}: start the broker with --controls PORT, and name that address in --at.`,
    )
  })
  const text = route.command === 'report' ? (json as { text: string }).text : printIndented(json as Json)
  process.stdout.write(`${text}\n`)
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
