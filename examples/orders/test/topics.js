import { defineTopic } from 'odradek'
import { z } from 'zod'

export const orders = defineTopic('orders', { value: { subject: 'orders-value' } })

export const invoices = defineTopic('invoices', {
  value: z.strictObject({ orderId: z.string(), cents: z.number(), paymentId: z.string() }),
  tombstones: true,
})
