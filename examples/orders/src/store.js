import { DatabaseSync } from 'node:sqlite'

/** The orders that were billed, and the outbox: the records that have yet to be sent. */
export function openStore(path) {
  const db = new DatabaseSync(path)
  db.exec(`
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS billed (order_id TEXT PRIMARY KEY, payment_id TEXT);
    CREATE TABLE IF NOT EXISTS outbox (id INTEGER PRIMARY KEY, topic TEXT, key BLOB, value BLOB, headers TEXT);
  `)
  const sql = db.createTagStore()

  function enqueue(topic, { key, value, headers = {} }) {
    sql.run`INSERT INTO outbox VALUES (NULL, ${topic}, ${key}, ${value}, ${JSON.stringify(headers)})`
  }

  /** Stores the payment and its invoice together, so that a crash leaves both or neither. */
  function bill(invoice) {
    db.exec('BEGIN')
    try {
      sql.run`INSERT INTO billed VALUES (${invoice.orderId}, ${invoice.paymentId})`
      enqueue('invoices', { key: invoice.orderId, value: JSON.stringify(invoice) })
      db.exec('COMMIT')
    } catch (error) {
      db.exec('ROLLBACK')
      throw error
    }
  }

  return {
    db,
    bill,
    enqueue,
    isBilled: (orderId) => sql.get`SELECT 1 FROM billed WHERE order_id = ${orderId}` !== undefined,
    unsent: () => sql.all`SELECT * FROM outbox ORDER BY id LIMIT 100`.map(recordOf),
    markSent: (id) => sql.run`DELETE FROM outbox WHERE id = ${id}`,
  }
}

const bytesOf = (data) => (data === null ? null : Buffer.from(data))

/** JSON has written each Buffer among the headers as an object. */
const revive = (_, value) => (value?.type === 'Buffer' ? Buffer.from(value) : value)

function recordOf({ id, topic, key, value, headers }) {
  return { id, topic, message: { key: bytesOf(key), value: bytesOf(value), headers: JSON.parse(headers, revive) } }
}
