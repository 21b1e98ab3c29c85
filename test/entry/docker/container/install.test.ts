import { readFileSync } from 'node:fs'
import t from 'tap'
import { KAFKA_TOOL_NAMES } from '../../../../src/entry/cli/kafka-tools/names.ts'

t.test('the Docker image has a link for every Apache Kafka command-line tool that odradek implements', async (t) => {
  const [, names] = /^for name in (.*); do$/m.exec(readFileSync('docker/install', 'utf8'))!
  const linked = [...names!.split(' ').map((name) => `kafka-${name}`), 'cub']
  t.same(linked.sort(), [...KAFKA_TOOL_NAMES].sort())
})
