import { createServer, type Socket } from 'node:net'
import t from 'tap'
import { runCommand } from './command.ts'

t.test('commands fail after --timeout if the broker accepts connections and does not answer', async (t) => {
  const sockets = new Set<Socket>()
  const server = createServer((socket) => sockets.add(socket))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const { port } = server.address() as { port: number }
  const stderr = (seconds: string) =>
    new RegExp(`^odradek: 127.0.0.1:${port} did not answer within ${seconds} s: the broker may be starting, .*\n$`)
  const waiting = (...args: string[]) => runCommand([...args, '--bootstrap-server', `127.0.0.1:${port}`])
  const results = await Promise.all([
    waiting('healthcheck'),
    waiting('healthcheck', '--timeout', '200'),
    waiting('topics', 'list', '--timeout', '0.3s'),
  ])
  for (const [index, seconds] of ['5', '0.2', '0.3'].entries())
    t.match(results[index], { code: 1, stdout: '', stderr: stderr(seconds) })
  t.match(await waiting('healthcheck', '--timeout', 'soon'), { code: 1, stderr: /--timeout soon: write a duration/ })
  t.match(await waiting('healthcheck', '--timeout', '0'), {
    code: 1,
    stderr: /--timeout 0: must be from 1 ms to 24 days/,
  })
})
