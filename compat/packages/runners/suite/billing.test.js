const { withBroker } = require('odradek/jest')
const { startBilling } = require('./billing.cjs')

const test = withBroker({ topics: ['orders', 'invoices'], services: { billing: startBilling } })

test('an order gets an invoice', async ({ broker }) => {
  await broker.topic('orders').produce([{ value: { cents: 500 } }])
  expect(await broker.topic('invoices').waitForMessages(1)).toMatchObject([{ value: { cents: 500 } }])
})
