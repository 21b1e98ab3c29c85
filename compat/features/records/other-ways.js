// The ways that are programs in other languages. Each does what job.json says, and leaves what it has read in read.json.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { PYTHON, projectOf, succeed } from '../languages/projects.js'

const here = (path) => join(import.meta.dirname, path)

/** Does not block the event loop, on which the broker may run. */
export async function output(cwd, [program, ...args], { env = {}, input = '' } = {}) {
  const child = spawn(program, args, {
    cwd,
    env: { ...process.env, XDG_CACHE_HOME: join(process.env.PROJECTS, 'cache'), ...env },
  })
  child.stdin.on('error', () => {}).end(input)
  const [stdout, stderr, [status]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} has exited with ${status}:\n${stdout}${stderr}`)
  return stdout
}

export function goProgram(test) {
  const project = projectOf('go')
  if (!existsSync(join(project, 'records.test'))) {
    mkdirSync(join(project, 'records'))
    cpSync(here('way_test.go'), join(project, 'records/way_test.go'))
    succeed(project, ['go', 'test', '-vet=off', '-c', './records'])
  }
  return {
    command: [join(project, 'records.test'), `-test.run=${test}`],
    env: { ODRADEK_BIN: join(project, 'odradek') },
  }
}

export function javaProgram(argument) {
  const project = projectOf('java')
  if (!existsSync(join(project, 'classes/odradek/junit/Way.class')))
    succeed(project, ['javac', '-proc:none', '-cp', 'jars/*', '-d', 'classes', here('Way.java')])
  return {
    command: [
      'java',
      '-XX:TieredStopAtLevel=1',
      '-cp',
      `${project}/classes:${project}/jars/*`,
      'odradek.junit.Way',
      argument,
    ],
  }
}

/** The packages start a broker of their own, on the directory that all ways share. */
export const OTHER_WAYS = {
  'python-serializers': {
    program: () => ({ command: [here('../registry/target/bin/python'), here('serializers.py')] }),
  },
  python: {
    startsBroker: true,
    program: () => ({
      command: [PYTHON, here('package_way.py')],
      env: { PYTHONPATH: `${projectOf('python')}/packages` },
    }),
  },
  java: { startsBroker: true, program: () => javaProgram('table') },
  go: { startsBroker: true, program: () => goProgram('TestTable') },
}
