declare const brand: unique symbol

/** Tags a primitive type with a name, so that the compiler rejects mixing up, say, an offset and a leader epoch. */
type Branded<Base, Name extends string> = Base & { readonly [brand]?: Name }

/** Offset of a record in a partition's log. */
export type Offset = Branded<number, 'Offset'>
/** A counter that is incremented each time a partition gets a new leader (KIP-101). */
export type LeaderEpoch = Branded<number, 'LeaderEpoch'>
/** A counter that is incremented each time a partition's leader, replicas or ISR change (KIP-497). */
export type PartitionEpoch = Branded<number, 'PartitionEpoch'>
/**
 * Identifies one incarnation of a broker, from its start to its stop. The value is the offset of the broker's
 * registration record in the metadata log (KIP-631).
 */
export type BrokerEpoch = Branded<number, 'BrokerEpoch'>
/** Identifies a producer for idempotence and transactions (KIP-98). */
export type ProducerId = Branded<number, 'ProducerId'>
