import { connect, type Socket } from 'node:net'
import t from 'tap'
import { PROGRAM, run, startBrokerProcess } from './broker-process.ts'

const LIMIT = 256
const API_VERSIONS_REQUEST = Buffer.from('0000000a' + '00120000' + '00000001' + 'ffff', 'hex')

/**
 * A preloaded module that makes the broker believe it runs on macOS. The module also crashes the process if
 * `process.report.getReport` is called. That function blocks on DNS lookups, so the broker must not use it.
 */
const AS_MACOS = `data:text/javascript,Object.defineProperty(process, 'platform', { value: 'darwin' });
  process.report.getReport = () => process.exit(3)`
const COMMANDS = {
  'on this system': [process.execPath, PROGRAM],
  'on a system without /proc': [process.execPath, '--import', AS_MACOS, PROGRAM],
}
const skip = process.platform === 'win32' && 'Windows has no limit of open files'

for (const [system, command] of Object.entries(COMMANDS))
  t.test(
    `with a low limit on open files, leaked client connections cannot use up the file descriptors that the logs need (${system})`,
    { skip },
    async (t) => {
      const { program, port, bootstrap } = await startBrokerProcess({
        command,
        args: ['--data-dir', t.testdir()],
        prefix: ['sh', '-c', `ulimit -n ${LIMIT}; exec "$0" "$@"`],
      })
      const leaked: Socket[] = []
      t.teardown(() => leaked.forEach((socket) => void socket.destroy()))
      let refused = 0
      for (let i = 0; i < LIMIT; i++) {
        const socket = connect({ port, host: '127.0.0.1' }).on('error', () => {})
        leaked.push(socket)
        // Open the connections one at a time, each after the broker has answered or closed the previous one. A burst
        // could overflow the listen backlog, and the OS would delay or drop connections.
        await new Promise((resolve) => {
          socket.on('close', () => resolve(refused++))
          socket.on('data', resolve)
          socket.write(API_VERSIONS_REQUEST)
        })
      }
      await program.waitFor('the warning', ({ stderr }) => stderr.includes('\n'))
      t.match(
        program.stderr,
        /^.* warn .*could not be accepted: \d+ connections are open, and .* 256 open files \(ulimit -n\)\n$/,
      )
      for (const socket of leaked.slice(0, 10)) socket.destroy()

      // Each of the 150 partitions has a log file and two index files, so the total number of files exceeds the file
      // descriptor limit.
      t.match(await run(['topics', 'create', 'wide', '--partitions', '150', '-b', bootstrap]), { code: 0 })
      const input = Array.from({ length: 300 }, (_, i) => `${i}:${'x'.repeat(600)}\n`).join('')
      t.match(await run(['produce', 'wide', '-K', ':', '-b', bootstrap], { input }), { code: 0, stderr: '' })
      const { stdout } = await run(['consume', 'wide', '-e', '-b', bootstrap])
      t.equal(stdout.trim().split('\n').length, 300)
      t.ok(refused > 0)
      t.equal(program.exit, undefined)
      program.signal('SIGTERM')
      t.equal((await program.exited).code, 0)
    },
  )
