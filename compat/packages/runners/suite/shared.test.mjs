import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { connect } from 'odradek'

const broker = connect()
beforeEach(() => broker.reset())

test('the topic has only the order of this test', async () => {
  await broker.produce('orders', ['two books'])
  assert.equal((await broker.messages('orders')).length, 1)
})
