import net from 'node:net'
import t from 'tap'
import { provesHandleAccess } from '../../../src/base/system/socket-handle.ts'

const skip = process.platform === 'win32' && 'sockets have no descriptors on Windows'

t.test(
  'provesHandleAccess() confirms that this version of Node.js lets the broker read and write through the private net.Socket._handle',
  { skip },
  async (t) => {
    t.equal(await provesHandleAccess(), true)
  },
)

const changes: Record<string, (options: object) => object> = {
  'refuses the option handle': () => {
    throw new TypeError('handle is not an option')
  },
  'ignores the option handle': () => ({}),
  'ignores the option onread beside a handle': (options) => ({ ...options, onread: undefined }),
}

for (const [name, changed] of Object.entries(changes)) {
  t.test(
    `the probe for access to Node's internal socket handles fails if the net.Socket constructor has this incompatibility: ${name}`,
    { skip },
    async (t) => {
      const { Socket } = net
      t.teardown(() => void Object.assign(net, { Socket }))
      net.Socket = class extends Socket {
        constructor(options: object) {
          super(changed(options))
        }
      } as typeof Socket
      t.equal(await provesHandleAccess(), false)
    },
  )
}

t.test(
  'provesHandleAccess() still succeeds if the event loop is blocked for over a second while it probes a loopback socket',
  { skip },
  async (t) => {
    const proof = provesHandleAccess()
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100))
    t.equal(await proof, true)
  },
)
