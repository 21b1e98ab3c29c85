// Runs the nodes of Host.java. Each line of the input is a call of a HostedNode: [id, key of the node, method, parameters].
import { createInterface } from 'node:readline'
import { HostedNode } from './hosted-node.js'

const nodes = new Map()

function send(message) {
  const text = JSON.stringify(message, (_, value) => (typeof value === 'bigint' ? String(value) : value))
  process.stdout.write(`${text}\n`)
}

async function answer(line) {
  const [id, key, method, parameters] = JSON.parse(line)
  const node = nodes.get(key) ?? new HostedNode((message) => send({ key, ...message }))
  if (method === 'start') nodes.set(key, node)
  if (method === 'discard') nodes.delete(key)
  try {
    send({ id, result: await node[method](...parameters) })
  } catch (error) {
    send({ id, error: String(error) })
  }
}

// It fails the run, but the other tests go on.
process.on('uncaughtException', (error) => {
  console.error(`not ok - uncaught error in a node\n${error.stack}`)
  process.exitCode = 1
})
createInterface({ input: process.stdin })
  .on('line', answer)
  .on('close', () => process.exit())
