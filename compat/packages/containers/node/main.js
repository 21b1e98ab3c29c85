// Starts the Docker image IMAGE with Testcontainers' Kafka module, and runs a client against it. If the folder SECRETS
// is given, the client uses the module's listener for SASL_SSL. Usage: main.js IMAGE CLIENT [SECRETS]
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { KafkaContainer } from '@testcontainers/kafka'

const [image, client, secrets] = process.argv.slice(2)
const SECURE_PORT = 9096

const container = new KafkaContainer(image)
// Version 12.2 of the module ignores each wait strategy, and returns before the broker listens. This happens with every
// Kafka image, not only with Odradek's. The client's first connection may therefore fail. The flag -E makes kcat
// connect again, as most clients do.
const options = ['-E']
if (secrets !== undefined) {
  container.withSaslSslListener({
    port: SECURE_PORT,
    sasl: { mechanism: 'SCRAM-SHA-512', user: { name: 'alice', password: 'secret' } },
    keystore: {
      content: readFileSync(`${secrets}/kafka.p12`),
      passphrase: readFileSync(`${secrets}/password`, 'utf8'),
    },
  })
  options.push('-F', `${secrets}/kcat.conf`, '-X', 'sasl.mechanism=SCRAM-SHA-512')
}
const kafka = await container.start()
try {
  const port = kafka.getMappedPort(secrets === undefined ? 9093 : SECURE_PORT)
  execFileSync(client, [`${kafka.getHost()}:${port}`, ...options], { stdio: 'inherit' })
} finally {
  await kafka.stop()
}
