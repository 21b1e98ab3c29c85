import { connect } from 'odradek'
import { beforeEach, expect, test } from 'vitest'

const broker = connect()
beforeEach(broker.reset)

test.for([1, 2])('the topic has only the order of test %i', async (id) => {
  await broker.topic('orders').produce([{ value: { id } }])
  expect(await broker.topic('orders').messages()).toMatchObject([{ offset: 0, value: { id } }])
})
