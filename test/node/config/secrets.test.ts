import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createLogger } from '../../../src/base/system/logger.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { readNodeConfig } from '../../../src/node/config/config-files.ts'
import { temporaryDir } from '../../temporary-dir.ts'

const KEY = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
  type: 'pkcs8',
  format: 'pem',
}) as string

function warningsOf(text: string, environment = {}) {
  const path = join(temporaryDir(), 'server.properties')
  writeFileSync(path, text)
  return resolveConfig({ file: readNodeConfig(path).file, environment }).warnings
}

t.test('the lines of a pasted key are named by their numbers, and mistyped keys by their names', async (t) => {
  t.match(warningsOf(`listners=x\nssl.keystore.key=${KEY}`), [
    /lines 3, 4, 5, 6 are not of the form key=value/,
    'unknown configuration key listners: did you mean listeners?',
  ])
  t.same(warningsOf(`ssl.keystore.key=${KEY.replaceAll('\n', ' \\\n')}`), [])
})

t.test('a log line hides a private key', async (t) => {
  for (const format of ['text', 'json'] as const) {
    const lines: string[] = []
    createLogger({ format, sink: { write: (line) => lines.push(line) } }).warn(`cannot read ${KEY}`, { path: KEY })
    for (const part of KEY.split('\n').slice(1, 4)) t.notMatch(lines[0], part)
    if (format === 'json') t.match(JSON.parse(lines[0]!), { path: /KEY-----\[hidden\]-----END/ })
  }
})

t.test('a plug-in does not make the working keys of a listener seem without effect', async (t) => {
  const text = 'metric.reporters=com.example.Reporter\nlistener.name.x.sasl.enabled.mechanisms=PLAIN\nexample.key=1'
  t.same(warningsOf(text), ['these settings have no effect here: metric.reporters, example.key'])
})

t.test("Java's option for the CA of a token issuer gets a warning", async (t) => {
  const jaas =
    'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ssl.truststore.location="ca";'
  t.match(warningsOf(`listener.name.x.oauthbearer.sasl.jaas.config=${jaas}`), [/NODE_EXTRA_CA_CERTS/])
})
