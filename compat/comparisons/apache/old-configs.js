// A directory of Apache Kafka 3.9, whose topics have configs that 4.0 has removed or no longer accepts.
import assert from 'node:assert/strict'
import { API_KEY } from '../../../protocol/api/index.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { apacheKafkaRelease } from '../../../test/soak/apache-kafka.ts'
import { ODRADEK } from '../../../test/soak/nodes.ts'
import { run, scenario } from '../../lib/runner.js'
import { withNodes } from './with-nodes.js'

const CONFIG = { 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT' }
/** Each key is set on a topic of the same name. */
const OLD = {
  'message.format.version': '3.0-IV1',
  'message.downconversion.enable': 'false',
  'message.timestamp.difference.max.ms': '86400000',
  'segment.bytes': '100000',
}

async function moveAndChange(node, client) {
  for (const [key, value] of Object.entries(OLD)) await client.createTopic(key, 1, 1, { [key]: value })
  await node.stop()
  await node.start(ODRADEK)
  for (const key of Object.keys(OLD)) {
    const topic = { resourceType: RESOURCE.TOPIC, resourceName: key }
    const configs = [{ name: 'retention.ms', configOperation: 0, value: '5000' }]
    const change = { resources: [{ ...topic, configs }], validateOnly: false }
    const { responses } = await client.any((peer) => peer.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, change))
    assert.equal(responses[0].errorMessage, null)
    const resources = [{ ...topic, configurationKeys: ['retention.ms'] }]
    const { results } = await client.any((peer) => peer.send(API_KEY.DESCRIBE_CONFIGS, { resources }))
    assert.equal(results[0].configs[0].value, '5000')
    assert.ok(node.log.includes(`the setting ${key} of topic ${key} has no effect here`), `a warning names ${key}`)
  }
}

scenario(
  'topics of Apache Kafka 3.9 accept a change of their configs, and a warning names each outdated one',
  async ({ note }) => {
    const program = apacheKafkaRelease('3.9.1', [])
    const options = { roles: [['broker', 'controller']], config: CONFIG, program: () => program }
    await withNodes(options, note, (nodes, client) => moveAndChange(nodes.node(1), client))
  },
  { deadlineMs: 600_000 },
)

await run('apache', { ownNodes: true })
