// Scenarios for a listener with SASL. Each client must log in successfully if its password is right, and must report a
// clear error if the password is wrong.
import assert from 'node:assert/strict'
import { run, Skip, scenario } from './runner.js'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const PASSWORD = 'p=ss, w"rd'
const QUOTED = PASSWORD.replaceAll('"', '\\"')

export const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']

/**
 * Runs the SASL scenarios for a client library. The caller supplies two functions:
 * - `roundTrip(bootstrap, topic, sasl, values)` produces the values, consumes them, and returns what it read.
 * - `refusal(bootstrap, sasl)` attempts a login that must fail, and returns the error message.
 * In both, `sasl` is `{ mechanism, username, password }`.
 */
export async function saslScenarios(client, { roundTrip, refusal }) {
  const needsOwnBroker = ({ external }) => {
    if (external) throw new Skip('this scenario needs a broker with a SASL listener')
  }
  for (const mechanism of MECHANISMS) {
    const right = { mechanism, username: 'alice', password: mechanism === 'PLAIN' ? PASSWORD : 'wonderland' }
    scenario(`${mechanism}: produce and consume with the right password`, async ({ broker, bootstrap, unique }) => {
      needsOwnBroker(broker)
      const values = Array.from({ length: 50 }, (_, i) => `value ${i}`)
      assert.deepEqual(await roundTrip(bootstrap, unique('sasl'), right, values), values)
    })
    scenario(`${mechanism}: a wrong password and an unknown user get the same error`, async ({ broker, bootstrap }) => {
      needsOwnBroker(broker)
      const wrong = await refusal(bootstrap, { ...right, password: 'guess' })
      assert.match(wrong, /Authentication failed/)
      assert.equal(await refusal(bootstrap, { ...right, username: 'nobody' }), wrong)
    })
  }
  scenario('a mechanism that is not enabled is rejected', async ({ broker, bootstrap }) => {
    needsOwnBroker(broker)
    const said = await refusal(bootstrap, { mechanism: 'OAUTHBEARER', username: 'alice', password: 'x' })
    assert.match(said, /mechanism/)
  })
  await run(`${client} with SASL`, {
    brokerConfig: {
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': MECHANISMS.join(),
      'connections.max.reauth.ms': '30000',
      'listener.name.plaintext.plain.sasl.jaas.config': `${PLAIN} user_alice="${QUOTED}";`,
    },
    scramUsers: ['SCRAM-SHA-256', 'SCRAM-SHA-512'].map((name) => `${name}=[name=alice,password=wonderland]`),
  })
}
