// These types are published with the package, so this file must not import the broker's implementation.

import type { ProducedRecord } from '../local-cluster/types.ts'
import type { Format, Partitioner } from '../records/format-types.ts'
import type { StoredMessage } from '../records/message-types.ts'
import type { MessageWaitOptions, ReadOptions, RecordFields } from './controls.ts'
import type { StandardSchema } from './topic-types.ts'

/** A Buffer, in a project that has the types of Node.js. */
type Bytes = typeof globalThis extends { Buffer: { alloc(size: number): infer Result } } ? Result : Uint8Array

/** Your own code that turns a key or value into bytes, and back. It runs in the test, and never gets null. */
export interface Codec<Input = unknown, Output = Input> {
  encode(data: Input): Uint8Array | PromiseLike<Uint8Array>
  decode(bytes: Bytes): Output | PromiseLike<Output>
}

/** What the keys or the values of a topic hold. */
export type PartDefinition = Format | StandardSchema | Codec<never, unknown> | undefined

export interface DefinitionOptions<Key, Value, Tombstones> {
  /** A format, a Standard Schema or a codec. Default: text. */
  readonly key?: Key
  /** A format, a Standard Schema or a codec. Default: as the broker's formats or registry say, or else JSON. */
  readonly value?: Value
  /** Whether a value may be null. Without it, reading a tombstone is an error. */
  readonly tombstones?: Tombstones
  readonly partitioner?: Partitioner | undefined
  /** The default is the broker's num.partitions. */
  readonly partitions?: number
  readonly replicationFactor?: number
  /** Topic configs, such as `{ 'cleanup.policy': 'compact' }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
  /** Records as `produce` takes them, or the path of a file of records, for the start and each `reset`. */
  readonly seed?: string | readonly DefinedRecord<KeyOf<Key>['input'], ValueOf<Value, Tombstones>['input']>[]
}

/** What `defineTopic` returns. */
export interface TopicDefinition<Key = unknown, Value = unknown, Tombstones = boolean>
  extends Omit<DefinitionOptions<Key, Value, Tombstones>, 'seed'> {
  readonly name: string
  readonly seed?: string | readonly DefinedRecord<unknown, unknown>[]
}

interface Data<Input, Output = Input> {
  readonly input: Input
  readonly output: Output
}

interface DataOfFormat {
  text: Data<string>
  uuid: Data<string>
  bytes: Data<Uint8Array, Bytes>
  int: Data<number>
  /** A bigint beyond 2^53. */
  long: Data<number | bigint>
  double: Data<number | 'NaN' | 'Infinity' | '-Infinity'>
}

/** Takes `Other` where a function declares `any`, `unknown` or no type. */
type Declared<Type, Other> = unknown extends Type ? Other : [Type] extends [never] ? Other : Type

type DataOfCodec<Input, Output> = Data<
  Declared<Input, Declared<Output, unknown>>,
  Declared<Output, Declared<Input, unknown>>
>

type DataOf<Part> =
  Part extends StandardSchema<infer Input, infer Output>
    ? Data<Declared<Input, unknown>, Declared<Output, unknown>>
    : Part extends { encode(data: infer Input): unknown; decode(bytes: never): infer Output }
      ? DataOfCodec<Input, Awaited<Output>>
      : Part extends keyof DataOfFormat
        ? DataOfFormat[Part]
        : Data<unknown>

/**
 * An option that is left out has the whole type `PartDefinition`. With `undefined` as its default, TypeScript would not
 * infer a codec whose parameter has no type.
 */
type PartOf<Part, Unstated> = unknown extends Part ? Data<unknown> : undefined extends Part ? Unstated : DataOf<Part>

type KeyOf<Key> = PartOf<Key, Data<string | Uint8Array, string>>

type ValueOf<Value, Tombstones> = Data<
  PartOf<Value, Data<unknown>>['input'] | (true extends Tombstones ? null : never),
  PartOf<Value, Data<unknown>>['output'] | (true extends Tombstones ? null : never)
>

export interface DefinedRecord<Key, Value> extends Pick<RecordFields, 'headers' | 'partition' | 'timestamp'> {
  readonly key?: Key | null | undefined
  readonly value: Value
}

export interface DefinedMessage<Key, Value> extends Omit<StoredMessage, 'key' | 'value'> {
  /** Null if the record has no key. */
  readonly key: Key | null
  readonly value: Value
}

/** The topic of a definition. A record that does not fit the definition is an error. */
export interface DefinedTopic<KeyInput, Key, Input, Value> {
  readonly name: string
  produce(records: readonly DefinedRecord<KeyInput, Input>[]): Promise<ProducedRecord[]>
  /** No tombstone is among the latest records. */
  messages(options: { readonly latest: true }): Promise<DefinedMessage<Key, Exclude<Value, null>>[]>
  messages(options?: ReadOptions): Promise<DefinedMessage<Key, Value>[]>
  /** Resolves with all records once there are `goal` of them, or with those for which `goal` returns true. */
  waitForMessages<const Goal extends number | ((message: DefinedMessage<Key, Value>) => unknown)>(
    goal: Goal,
    options?: MessageWaitOptions,
  ): Promise<AtLeast<Goal, DefinedMessage<Key, Value>>>
}

/** Lets `const [first] = ...` compile under `noUncheckedIndexedAccess`, for a small literal count. */
type AtLeast<Count, Item> = Count extends 1
  ? [Item, ...Item[]]
  : Count extends 2
    ? [Item, Item, ...Item[]]
    : Count extends 3
      ? [Item, Item, Item, ...Item[]]
      : Item[]

export type TopicOfParts<Key, Value, Tombstones> = DefinedTopic<
  KeyOf<Key>['input'],
  KeyOf<Key>['output'],
  ValueOf<Value, Tombstones>['input'],
  ValueOf<Value, Tombstones>['output']
>

export type MessageOf<Key, Value, Tombstones> = DefinedMessage<
  KeyOf<Key>['output'],
  ValueOf<Value, Tombstones>['output']
>

/** What `topic(definition)` returns, as in `TopicOf<typeof orders>`. */
export type TopicOf<Definition> =
  Definition extends TopicDefinition<infer Key, infer Value, infer Tombstones>
    ? TopicOfParts<Key, Value, Tombstones>
    : never
