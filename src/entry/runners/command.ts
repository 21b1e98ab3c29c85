// Runs a service with the option `command`. It is loaded at the first use.
import { existsSync } from 'node:fs'
import type { Running } from '../library/common.ts'
import { ConfigError } from '../library/errors.ts'
import { Application } from '../process/application.ts'
import { variablesOf } from '../process/user-command.ts'
import { variablesFor } from './environment.ts'
import type { CommandService, RunningCommand, Variables } from './fixture-types.ts'
import type { Instance } from './instance.ts'
import { endGroupAfterDeath } from './last-cleanup.ts'

/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 5000

const applications = new Set<Application>()

function killAll(): void {
  for (const application of applications) application.killNow()
}

/** @param shared the variables of the fixture's own `env` */
export async function startCommand(
  { command, cwd, env }: CommandService<Running>,
  running: Running,
  shared: Variables,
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
  let exit: string | undefined
  const application = new Application([command].flat(), variables, ({ code, signal }) => {
    exit = signal === null ? `has exited with code ${code}` : `has died of ${signal}`
    onExit()
  })
  await application.start({ cwd, shell: typeof command === 'string' })
  const callOff = endGroupAfterDeath(application.pid!)
  if (applications.add(application).size === 1) process.on('exit', killAll)
  const ended = (): void => {
    callOff()
    applications.delete(application)
    if (applications.size === 0) process.off('exit', killAll)
  }
  const value: RunningCommand = {
    pid: application.pid!,
    get output() {
      return application.output
    },
  }
  return {
    value,
    stop: () => application.stop(GRACE_MS).then(ended),
    process: { kill: () => application.kill().then(ended), exit: () => exit, output: () => application.output },
  }
}
