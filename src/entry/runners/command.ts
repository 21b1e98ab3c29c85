// Runs a service with the option `command`. It is loaded at the first use.
import { existsSync } from 'node:fs'
import type { Running } from '../library/common.ts'
import { ConfigError } from '../library/errors.ts'
import { Application } from '../process/application.ts'
import { variablesOf } from '../process/user-command.ts'
import { CommandOutput } from './command-output.ts'
import { variablesFor } from './environment.ts'
import type { CommandService, RunningCommand } from './fixture-types.ts'
import type { Instance, InstanceHost } from './instance.ts'
import { endGroupAfterDeath } from './last-cleanup.ts'
import { whyNoAnswer } from './ready-url.ts'

/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 5000
/** A command without `ready` or `groups` counts as ready before it has started its children. */
const CHILDREN_AFTER_MS = 1000

const applications = new Set<Application>()

function killAll(): void {
  for (const application of applications) application.killNow()
}

export async function startCommand(
  name: string,
  { command, cwd, env, ready }: CommandService<Running>,
  { running, run, variables: shared }: InstanceHost,
  onExit: () => void,
): Promise<Instance> {
  if (cwd !== undefined && !existsSync(cwd)) throw new ConfigError(`services: the cwd ${cwd} does not exist`)
  const { bootstrapServers: bootstrap, controlsUrl: controls = null, schemaRegistryUrl } = running
  const variables = {
    // Python holds back what it prints to a pipe.
    PYTHONUNBUFFERED: process.env.PYTHONUNBUFFERED ?? '1',
    ...variablesOf([{ bootstrap, controls }], schemaRegistryUrl),
    ...shared,
    ...(await variablesFor(running, env)),
  }
  if (ready !== undefined && typeof ready !== 'function' && (await whyNoAnswer(ready)) === undefined)
    throw new ConfigError(
      `services.${name}.ready: ${ready} answers before the command has started. Stop the process that has its port, such as a development server or another test file. If services share the URL, make ready a function`,
    )
  const output = new CommandOutput((kept) =>
    run.warn(`service ${name} prints so much that its output keeps only the last ${kept} characters`),
  )
  let exit: string | undefined
  const application = new Application([command].flat(), variables, ({ code, signal }) => {
    exit = signal === null ? `has exited with code ${code}` : `has died of ${signal}`
    onExit()
  })
  await application.start({ cwd, shell: typeof command === 'string' }, (text) => output.add(text))
  const callOffs = new Map([[application.pid!, endGroupAfterDeath(application.pid!)]])
  const noteChildren = (): void => {
    for (const group of application.processGroups())
      if (!callOffs.has(group)) callOffs.set(group, endGroupAfterDeath(group))
  }
  const timer = run.system.timers.after(CHILDREN_AFTER_MS, noteChildren)
  if (applications.add(application).size === 1) process.on('exit', killAll)
  const ended = (): void => {
    timer.cancel()
    for (const callOff of callOffs.values()) callOff()
    applications.delete(application)
    if (applications.size === 0) process.off('exit', killAll)
  }
  const value: RunningCommand = {
    pid: application.pid!,
    get output() {
      return output.all
    },
    get testOutput() {
      return output.ofTest
    },
  }
  return {
    value,
    stop: () => application.stop(GRACE_MS).then(ended),
    process: {
      kill: () => application.kill().then(ended),
      exit: () => exit,
      output: () => application.output,
      beginTest: () => output.beginTest(),
      noteChildren,
    },
  }
}
