// Refuses a wrong entry of the option `services` before anything starts.
import { isRegExp } from 'node:util/types'
import { isObject } from '../../base/json/value.ts'
import { noSuch } from '../../base/words.ts'
import { ConfigError } from '../library/errors.ts'
import { checkEnvironment } from './environment.ts'

const OF_START = ['start', 'stop', 'groups', 'ready', 'idle']
const OF_COMMAND = ['command', 'cwd', 'env', 'groups', 'ready', 'idle']

const isFunction = (value: unknown): boolean => typeof value === 'function'
const isText = (value: unknown): boolean => typeof value === 'string'
const isUrl = (value: unknown): boolean => /^https?:\/\//.test(String(value)) && URL.canParse(String(value))

const RULES: Readonly<Record<string, readonly [holds: (value: unknown) => boolean, expected: string]>> = {
  start: [isFunction, 'a function'],
  stop: [isFunction, 'a function'],
  command: [
    (value) => [value].flat().every(isText) && Boolean([value].flat()[0]),
    "a line such as 'python mailer.py', or a list of a program and its arguments",
  ],
  groups: [
    (value) => Array.isArray(value) && value.every((one) => isText(one) || isRegExp(one)),
    "a list of group ids or patterns, such as ['billing', /^mailer-/]",
  ],
  ready: [(value) => isFunction(value) || isUrl(value), 'a URL such as http://localhost:3000/health, or a function'],
  idle: [
    (value) => value === true || isFunction(value) || isUrl(value),
    'a function, a URL such as http://localhost:3000/idle, or true for a service that finishes its work before it commits',
  ],
}

export function checkService(name: string, service: unknown): void {
  if (isFunction(service)) return
  const where = `services.${name}`
  if (!isObject(service) || (service.start === undefined) === (service.command === undefined))
    throw new ConfigError(`${where} must be a function that starts it, or an object with either start or command`)
  const known = service.command === undefined ? OF_START : OF_COMMAND
  for (const [key, value] of Object.entries(service)) {
    if (value === undefined) continue
    if (!known.includes(key)) throw new ConfigError(`${where}: ${noSuch('option', key, known)}`)
    const rule = RULES[key]
    if (rule && !rule[0](value)) throw new ConfigError(`${where}.${key} must be ${rule[1]}`)
  }
  checkEnvironment(`${where}.env`, service.env)
}
