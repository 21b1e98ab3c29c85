// This file imitates the Java behaviour that is visible in the output of Apache Kafka's tools, such as exception names
// and the format of numbers.

import { ErrorCode, errorMessage, errorName } from '../../../../protocol/errors.ts'
import { JavaPattern } from '../../../base/patterns/java-pattern.ts'
import { printable } from '../../../base/words.ts'
import { ClientError } from '../../../tools/client/client-error.ts'
import { CommandError } from '../common/command-error.ts'

/**
 * Special cases for printing a Kafka error code as a Java exception:
 * - `name`: the exception's name, if it cannot be derived from the error code.
 * - `message`: Java's exact wording, if scripts depend on it.
 */
const EXCEPTIONS: Readonly<Record<number, { readonly name?: string; readonly message?: string }>> = {
  [ErrorCode.TOPIC_ALREADY_EXISTS]: { name: 'TopicExists' },
  [ErrorCode.INVALID_CONFIG]: { name: 'InvalidConfiguration' },
  [ErrorCode.INVALID_TOPIC_EXCEPTION]: { name: 'InvalidTopic' },
  [ErrorCode.MESSAGE_TOO_LARGE]: { name: 'RecordTooLarge' },
  [ErrorCode.REQUEST_TIMED_OUT]: { name: 'Timeout' },
  [ErrorCode.NON_EMPTY_GROUP]: { name: 'GroupNotEmpty', message: 'The group is not empty.' },
  [ErrorCode.GROUP_ID_NOT_FOUND]: { message: 'The group id does not exist.' },
  [ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC]: {
    message: 'Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.',
  },
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED]: { name: 'TopicAuthorization', message: 'Topic authorization failed.' },
  [ErrorCode.GROUP_AUTHORIZATION_FAILED]: { name: 'GroupAuthorization', message: 'Group authorization failed.' },
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]: { name: 'ClusterAuthorization', message: 'Cluster authorization failed.' },
}

/** Returns the message of the exception that the Java client would throw for a broker's error code. */
export const exceptionMessage = (errorCode: number, fromBroker?: string | null): string =>
  fromBroker || (EXCEPTIONS[errorCode]?.message ?? errorMessage(errorCode) ?? '')

/**
 * Returns the class name and the message of the exception that the Java client would throw for a broker's error code.
 */
export function exceptionText(errorCode: number, fromBroker?: string | null): string {
  const name = EXCEPTIONS[errorCode]?.name ?? pascalCase(errorName(errorCode))
  return `org.apache.kafka.common.errors.${name}Exception: ${exceptionMessage(errorCode, fromBroker)}`
}

/**
 * Formats an error as Kafka's Java client would. An error without a Kafka error code keeps its own message.
 * @param word the formatter; the default gives `<exception class>: <message>`
 */
export const javaText = (error: Error, word = exceptionText): string =>
  error instanceof ClientError && error.errorCode !== undefined
    ? word(error.errorCode, error.brokerMessage)
    : error.message

export const pascalCase = (name: string): string =>
  name.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase())

/** Returns a predicate that tests topic names against a regular expression, in which a comma means the same as `|`. */
export function topicMatcher(text: string): (topic: string) => boolean {
  const source = text
    .replaceAll(',', '|')
    .replaceAll(' ', '')
    .replace(/^["']+|["']+$/g, '')
  try {
    const pattern = new JavaPattern(source)
    return (topic) => pattern.matches(topic)
  } catch {
    throw new CommandError(`${source} is an invalid regex.`)
  }
}

/**
 * Returns a function that formats a table row, with each cell left-aligned and padded to the width of its column. The
 * widths 10 and 5 give the same result as Java's format `%-10s %-5s`.
 */
export const columns =
  (widths: readonly number[]) =>
  (cells: readonly (string | number)[]): string =>
    cells.map((cell, index) => printable(String(cell)).padEnd(widths[index] ?? 0)).join(' ')

/** Formats a positive number as Java's Double.toString does, for example as `1024.0` or `1.0E7`. */
export function doubleText(value: number): string {
  const [digits, exponent] = (value >= 1e7 || value < 1e-3 ? value.toExponential() : String(value)).split('e')
  return `${digits}${digits!.includes('.') ? '' : '.0'}${exponent === undefined ? '' : `E${Number(exponent)}`}`
}

/** Returns the width for a table column: the length of its longest cell, but no less than `least`. */
export const widest = (cells: readonly (string | number)[], least = 15): number =>
  cells.reduce<number>((width, cell) => Math.max(width, printable(String(cell)).length), least)
