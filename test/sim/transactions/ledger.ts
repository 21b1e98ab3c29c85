import { must } from '../violation.ts'
import type { CommittedRecords } from './committed-records.ts'

/** The records that a client wrote in one transaction, and what the client knows about the transaction's outcome. */
export class ClientTransaction {
  readonly name: string
  /**
   * The values of the records that the client has sent in this transaction, acknowledged or not. Records for topics
   * with retention or compaction are left out, because the brokers may delete those records.
   */
  readonly values: string[] = []
  /** The total number of records that this transaction has sent, to any topic. */
  written = 0
  #isCommitRequested = false
  #outcome: 'committed' | 'aborted' | undefined

  constructor(name: string) {
    this.name = name
  }

  /**
   * Notes that the client wants to commit this transaction. This method must be called before each commit request is
   * sent.
   */
  requestCommit(): void {
    this.#isCommitRequested = true
  }

  /** Sets the outcome that a broker has confirmed. */
  end(outcome: 'committed' | 'aborted'): void {
    this.#outcome = outcome
  }

  /**
   * The outcome of the transaction as the client knows it. It is 'unknown' if the commit request got no final response.
   */
  get outcome(): 'committed' | 'aborted' | 'unknown' {
    return this.#outcome ?? (this.#isCommitRequested ? 'unknown' : 'aborted')
  }
}

/**
 * Tracks all transactions of a simulation run. Checks that the records which read_committed consumers receive agree
 * with the outcome of each transaction.
 */
export class Ledger {
  readonly #transactions: ClientTransaction[] = []
  readonly #byValue = new Map<string, ClientTransaction>()

  get transactions(): readonly ClientTransaction[] {
    return this.#transactions
  }

  begin(name: string): ClientTransaction {
    const transaction = new ClientTransaction(name)
    this.#transactions.push(transaction)
    return transaction
  }

  /** Adds a record to a transaction, and returns the record's value, which is unique within the run. */
  write(transaction: ClientTransaction, content: string, { isKept = true } = {}): string {
    const value = `${transaction.name}/${transaction.written++} ${content}`
    if (isKept) transaction.values.push(value)
    this.#byValue.set(value, transaction)
    return value
  }

  /** Checks that a record which a read_committed consumer has received does not belong to an aborted transaction. */
  checkRead(partition: string, value: string): void {
    const transaction = this.#byValue.get(value)
    must(
      transaction === undefined || transaction.outcome !== 'aborted',
      'an aborted record is read as committed',
      () => `${partition}: a read_committed consumer got ${value}, but its transaction was aborted`,
    )
  }

  /** Checks that the records of each transaction are all committed or all aborted. */
  verify(partitions: readonly CommittedRecords[]): void {
    const committed = new Set<string>()
    for (const { records } of partitions) for (const { value } of records) committed.add(value)
    for (const transaction of this.#transactions) checkOutcome(transaction, committed)
  }
}

function checkOutcome({ name, values, outcome }: ClientTransaction, committed: ReadonlySet<string>): void {
  const read = values.filter((value) => committed.has(value))
  const missing = values.filter((value) => !committed.has(value))
  must(
    outcome !== 'aborted' || read.length === 0,
    'an aborted record is read as committed',
    () => `${name} was aborted, but ${read[0]} is committed`,
  )
  must(
    outcome !== 'committed' || missing.length === 0,
    'a committed record is missing',
    () => `${name} was committed, but ${missing[0]} is missing`,
  )
  must(
    read.length === 0 || missing.length === 0,
    'a transaction has two outcomes',
    () => `${name}: ${read[0]} is committed, but ${missing[0]} is not`,
  )
}
