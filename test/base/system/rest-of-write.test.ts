import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import t from 'tap'
import { restOfWrite } from '../../../src/base/system/socket-handle.ts'
import { makeCertificate } from '../../../src/security/tls/local-ca.ts'

const skip = process.platform === 'win32' && 'Windows reports a write only at its end'

for (const hasTls of [false, true])
  t.test(`the progress of one long write shows before its end (${hasTls ? 'TLS' : 'plain'})`, { skip }, async (t) => {
    const server = hasTls ? tls.createServer(makeCertificate({ name: 'a' })) : net.createServer()
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const to = { host: '127.0.0.1', port: (server.address() as net.AddressInfo).port, rejectUnauthorized: false }
    const client = hasTls ? tls.connect(to) : net.connect(to)
    const [accepted] = await once(server, hasTls ? 'secureConnection' : 'connection')
    server.close()
    const rests = new Set<number>()
    accepted.end(Buffer.alloc(32 * 1024 * 1024))
    for await (const _ of client) rests.add(restOfWrite(accepted))
    t.ok(rests.size > 2, `${rests.size} values`)
  })

t.test('a runtime without handles shows no progress', async (t) => t.equal(restOfWrite(new net.Socket()), 0))
