import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:tls'
import { startBroker } from 'odradek'

/** ApiVersions v0, with the correlation id 7 and no client id. */
const REQUEST = Buffer.of(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255)

const broker = await startBroker({ tls: true })
const [host, port] = broker.bootstrapServers.split(':')
const socket = connect({ host, port: Number(port), ca: broker.tls.ca })
await once(socket, 'secureConnect')
socket.write(REQUEST)
const [response] = await once(socket, 'data')
assert.equal(response.readInt32BE(4), 7)
socket.destroy()
await broker.stop()
