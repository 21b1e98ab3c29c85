import t from 'tap'
import { ErrorCode, errorMessage, errorName, isRetriable, ProtocolError } from '../../protocol/errors.ts'
import { kafkaFacts } from '../fixtures/kafka/facts.ts'

const facts = kafkaFacts<{ code: number; name: string; retriable: boolean }>('error-codes')

t.test('error codes have the names and the retriability of Apache Kafka', (t) => {
  for (const { code, name, retriable } of facts) {
    t.equal(errorName(code), name)
    t.equal(ErrorCode[name as keyof typeof ErrorCode], code)
    t.equal(isRetriable(code), retriable, name)
  }
  t.end()
})

t.test('there are no other codes than those of Apache Kafka, and each has its own message', (t) => {
  const codes = Object.values(ErrorCode).sort((a, b) => a - b)
  t.strictSame(
    codes,
    facts.map(({ code }) => code),
  )
  t.equal(new Set(codes.map(errorMessage)).size, codes.length)
  t.equal(errorMessage(0), null)
  t.end()
})

t.test('an unknown error code is named ERROR_<code> and is not retriable', (t) => {
  t.equal(errorName(4711), 'ERROR_4711')
  t.equal(errorMessage(4711), 'Unknown error code 4711.')
  t.equal(isRetriable(4711), false)
  t.end()
})

t.test('a ProtocolError has the default message of its error code unless another message is passed', (t) => {
  t.equal(new ProtocolError(ErrorCode.INVALID_RECORD).message, errorMessage(87))
  t.match(new ProtocolError(ErrorCode.INVALID_RECORD, 'null key'), { code: 87, message: 'null key' })
  t.end()
})
