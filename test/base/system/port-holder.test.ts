import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { basename } from 'node:path'
import t from 'tap'
import { portHolder } from '../../../src/base/system/port-holder.ts'
import { withoutProc } from '../../platform.ts'

t.test(
  'the process that listens on an IPv4 port is found on a system without IPv6',
  { skip: withoutProc },
  async (t) => {
    const server = createServer().listen(0, '127.0.0.1')
    t.teardown(() => server.close())
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    t.equal(
      portHolder(port, ['/proc/net/tcp', '/proc/net/missing']),
      `${basename(process.execPath)} (pid ${process.pid})`,
    )
  },
)

t.test('a descriptor that is closed during the search does not hide the port', { skip: withoutProc }, async (t) => {
  // The listing of the descriptors takes this free number, which comes before the server's.
  const gap = openSync('/dev/null', 'r')
  const server = createServer().listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await once(server, 'listening')
  closeSync(gap)
  t.match(portHolder((server.address() as AddressInfo).port), `(pid ${process.pid})`)
})
