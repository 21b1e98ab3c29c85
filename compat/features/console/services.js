// The services of a shop, which pass each order on to further topics.

const TOPICS = { orders: 3, payments: 2, 'orders.retry': 1, 'orders.dlq': 1, shipments: 2 }

/**
 * Billing writes a payment for each order, or sends it to the retry topic if `fails` says so. From there it goes to the
 * dead letters. Shipping reads the payments.
 */
export async function startServices(shop, fails) {
  const topics = Object.entries(TOPICS).map(([topic, numPartitions]) => ({ topic, numPartitions }))
  await shop.admin.createTopics({ topics })
  const serve = async (groupId, clientId, from, topicOf) => {
    const producer = await shop.producerOf(clientId)
    const eachBatch = ({ batch }) =>
      producer.sendBatch({
        topicMessages: batch.messages.map(({ key, value, headers }) => ({
          topic: topicOf(String(key)),
          messages: [{ key, value, headers }],
        })),
      })
    await shop.consume(groupId, clientId, from, { eachBatch })
  }
  await Promise.all([
    serve('billing', 'billing-app', 'orders', (key) => (fails(key) ? 'orders.retry' : 'payments')),
    serve('retries', 'retry-app', 'orders.retry', () => 'orders.dlq'),
    serve('shipping', 'shipping-app', 'payments', () => 'shipments'),
  ])
}
