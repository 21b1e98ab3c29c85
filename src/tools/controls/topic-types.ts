// These types are published with the package, so this file must not import the broker's implementation.
import type { ProducedRecord } from '../local-cluster/types.ts'
import type { StoredMessage } from '../records/message-types.ts'
import type { MessageWaitOptions, ReadOptions, RecordFields } from './controls.ts'

/** What Zod, Valibot, ArkType and other libraries implement: version 1 of standardschema.dev. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    validate(value: unknown): Validation<Output> | Promise<Validation<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

type Validation<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] }

export interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

export interface TypedRecord<Value> extends Omit<RecordFields, 'key' | 'value'> {
  /** Text, bytes, or data for the format or the subject of the topic's keys. */
  readonly key?: unknown
  /** Null for a tombstone. */
  readonly value: Value | null
}

export interface TypedMessage<Value> extends Omit<StoredMessage, 'key' | 'value'> {
  /** Text or null, unless the key has a format or a schema id. */
  readonly key: unknown
  /** Null for a tombstone. */
  readonly value: Value | null
}

/**
 * A topic whose values are objects. They are encoded by the topic's format, or by the subject `TOPIC-value` if the schema
 * registry has it, and otherwise as JSON. A copy of a message keeps its own schema where the topic has none. A record that does not parse, or does not fit the topic's Standard Schema, is an error.
 */
export interface TypedTopic<Input, Output = Input> {
  readonly name: string
  produce(records: readonly TypedRecord<Input>[]): Promise<ProducedRecord[]>
  messages(options?: ReadOptions): Promise<TypedMessage<Output>[]>
  /** Resolves with all records once there are `goal` of them, or with those for which `goal` returns true. */
  waitForMessages(
    goal: number | ((message: TypedMessage<Output>) => unknown),
    options?: MessageWaitOptions,
  ): Promise<TypedMessage<Output>[]>
}
