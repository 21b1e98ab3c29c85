// Starts a broker, runs a command against it, and then stops the broker. This script is for scenarios that are not
// written in JavaScript. Usage:
//   node with-broker.js [-c KEY=VALUE]... COMMAND [ARGUMENT]...
// The command finds BOOTSTRAP_SERVERS, RESTART_COMMAND and DATA_DIR in its environment, as broker.js describes them. If
// BOOTSTRAP_SERVERS is set already, that broker is used. Otherwise EMPTY_BATCHES_SCRIPT is the path of empty-batches.js.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import { startBroker } from './broker.js'

/**
 * Starts a TCP server that restarts the broker on request. A request is one line with a signal name, such as SIGKILL.
 * The server stops the broker with that signal, starts the broker again, and answers with `ok` or an error message.
 */
async function serveRestarts(broker) {
  const server = createServer((socket) => {
    socket.setEncoding('utf8').once('data', async (signal) => {
      const answer = await broker.restart({ signal: signal.trim() }).then(
        () => 'ok',
        (error) => error.message,
      )
      socket.end(`${answer}\n`)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address()
  const restart = `exec 3<>/dev/tcp/127.0.0.1/${port}; echo "$SIGNAL" >&3; answer=$(cat <&3)`
  return { server, command: `${restart}; [ "$answer" = ok ] || { echo "$answer" >&2; exit 1; }` }
}

async function runCommand([command, ...args], variables) {
  const child = spawn(command, args, { stdio: 'inherit', env: { ...process.env, ...variables } })
  const [code] = await once(child, 'exit')
  return code ?? 1
}

async function runWithBroker(command, config) {
  const broker = await startBroker({ config })
  const restarts = await serveRestarts(broker)
  let code = await runCommand(command, {
    BOOTSTRAP_SERVERS: broker.bootstrap,
    RESTART_COMMAND: restarts.command,
    DATA_DIR: broker.dataDir,
    EMPTY_BATCHES_SCRIPT: fileURLToPath(new URL('empty-batches.js', import.meta.url)),
  })
  restarts.server.close()
  if (code !== 0) console.log(`# log of the broker:\n#   ${broker.recentLog().replaceAll('\n', '\n#   ')}`)
  await broker.stop().catch((error) => {
    console.log(`not ok - at the stop of the broker: ${error.message}`)
    code = 1
  })
  return code
}

const command = process.argv.slice(2)
const config = {}
while (command[0] === '-c') {
  const [, setting] = command.splice(0, 2)
  const [key, ...value] = setting.split('=')
  config[key] = value.join('=')
}
process.exit(await (process.env.BOOTSTRAP_SERVERS ? runCommand(command) : runWithBroker(command, config)))
