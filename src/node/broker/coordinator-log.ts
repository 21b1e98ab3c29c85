import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BatchView, NO_SEQUENCE } from '../../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { CoordinatorLog, TransactionProof } from '../../coordinator/runtime/ports.ts'
import { levelOf, targetCodec } from '../../log/operations/append/record-checks.ts'
import { maxBatchBytes } from '../../log/topic-config.ts'
import { errorCodeOf } from '../../replica/error-code.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { ProduceOperation } from '../../replica/serve/append.ts'
import type { ProduceEntry } from '../../replica/types.ts'

/** The version of the Produce API whose rules apply when a coordinator appends to its internal topic. */
const NEWEST_PRODUCE_VERSION = 13
/** Appends have no timeout here, because the coordinator runtime has its own. */
const NO_TIMEOUT_MS = 2 ** 31 - 1

/**
 * Returns the interface through which a coordinator reads and appends to its internal topic. Appends use acks=all and
 * skip the checks that apply to writes from clients.
 */
export function coordinatorLog(replicas: ReplicaManager, topic: string): CoordinatorLog {
  return {
    append(partition, batch, proof = {}) {
      const entry = { topic, topicId: ZERO_UUID, partition, records: batch, verification: verificationIn(proof) }
      const produce = new ProduceOperation(replicas, {
        acks: -1,
        timeoutMs: NO_TIMEOUT_MS,
        origin: 'coordinator',
        apiVersion: NEWEST_PRODUCE_VERSION,
        transactionVersion: proof.transactionVersion,
        entries: [entry],
      })
      check(produce.appendAtOnce(entry, 0))
      return produce.finish().then(([result]) => check(result!.errorCode))
    },
    rulesOf(partition, ownCodec) {
      const config = replicas.partition(topic, partition)?.config
      // Without the partition, the append fails for that reason.
      if (config === undefined) return { maxBytes: Number.POSITIVE_INFINITY, codec: ownCodec }
      const codec = targetCodec(ownCodec, config)
      return { maxBytes: maxBatchBytes(config), codec, level: levelOf(codec, config) }
    },
    refusalOf(partition, batch, proof) {
      const { transactionVersion } = proof
      const checks = { origin: 'coordinator', transactionVersion, verification: verificationIn(proof) } as const
      try {
        replicas.partition(topic, partition)?.log.checkProducer(BatchView.at(batch), checks)
        return ErrorCode.NONE
      } catch (error) {
        return errorCodeOf(error)
      }
    },
    async verify(partition, write) {
      const partitions = [{ topic, topicId: ZERO_UUID, partition, baseSequence: NO_SEQUENCE }]
      const [verified] = await replicas.verifier.verify({ ...write, partitions })
      const { errorCode, verification } = verified!
      return { errorCode, proof: { verification } }
    },
    read: (partition) => replicas.readBatches(topic, partition),
  }
}

const verificationIn = ({ verification }: TransactionProof) => verification as ProduceEntry['verification']

function check(errorCode: ErrorCode): void {
  if (errorCode !== ErrorCode.NONE) throw new ProtocolError(errorCode)
}
