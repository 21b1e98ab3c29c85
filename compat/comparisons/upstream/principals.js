// Tests of ACLs name the users of plaintext listeners with a Java class, which Odradek cannot load. So such a connection
// waits until the JVM has named its user, and then starts with that principal in place of User:ANONYMOUS.
import { Connection } from '../../../src/net/connection.ts'

const principalsByRemote = new WeakMap()

const { start } = Connection.prototype
Connection.prototype.start = function () {
  this.principal = principalsByRemote.get(this.remote) ?? this.principal
  start.call(this)
}

/** Returns a network whose connections to `ports` get the principal that `principalAt(port)` resolves to. */
export function withPrincipals(network, ports, principalAt) {
  return {
    connect: (address, options) => network.connect(address, options),
    listen(address, onSocket, options) {
      const withPrincipal = async (socket) => {
        principalsByRemote.set(socket.remote, await principalAt(address.port))
        onSocket(socket)
      }
      return network.listen(address, ports.includes(address.port) ? withPrincipal : onSocket, options)
    },
  }
}
