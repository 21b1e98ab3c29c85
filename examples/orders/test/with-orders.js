// Runs the service for `npm run chaos`, and places orders meanwhile, since a service without work proves nothing.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

async function placeOrder() {
  const id = randomUUID()
  const records = [{ key: id, value: { id, customer: 'ada', cents: 1250 }, valueSubject: 'orders-value' }]
  const url = `${process.env.ODRADEK_CONTROLS}/topics/orders/messages`
  // A write may fail while a broker is down. Only the orders that the topic has stored need an invoice.
  const response = await fetch(url, { method: 'POST', body: JSON.stringify({ records }) })
  await response.text()
}

async function placeOrders() {
  for (;;) await Promise.all([placeOrder(), sleep(100)])
}

void placeOrders()
await import('../src/main.js')
