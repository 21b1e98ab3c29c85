import { Codec } from '../../protocol/compression/index.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import type { AnyMessage } from '../../protocol/schema/message.ts'
import { defaultOf, isPresent, type StructType, type Type } from '../../protocol/schema/types.ts'

/** This module uses the message definitions to build requests that contain one long array or extreme numbers. */

/** The name shared by a topic, a group and a transactional id that exist on the broker under test. */
export const KNOWN = 'known'

const EXTREMES: Partial<Record<Type['kind'], readonly unknown[]>> = {
  int8: [-128, -1, 0, 127],
  int16: [-32768, -1, 0, 32767],
  uint16: [0, 65535],
  int32: [-(2 ** 31), -1, 0, 2 ** 31 - 1],
  uint32: [0, 2 ** 32 - 1],
  int53: [-(2 ** 63), -1, 0, Number.MAX_SAFE_INTEGER, 2 ** 60, 2 ** 63],
  exactInt53: [-(2n ** 63n), -1, 0, 2n ** 60n + 1n],
  int64: [-(2n ** 63n), -1n, 0n, 2n ** 63n - 1n],
  float64: [Number.NaN, Number.NEGATIVE_INFINITY, 0, Number.MAX_VALUE],
}
/**
 * Matches the names of timeout fields. These fields are never set to extreme values, because the broker would actually
 * wait that long.
 */
const WAITS = /(timeout|wait)Ms$/i

export interface Shape {
  /**
   * The path of one array field in the request, such as `topics.partitions`. That array gets `length` elements, and all
   * other arrays get one element.
   */
  readonly longArray?: string
  readonly length?: number
  /** Whether the elements of the array named by `longArray` differ from each other. By default they are all equal. */
  readonly isDistinct?: boolean
  /** If this is set, every int64 field of the request gets this value. */
  readonly int64?: bigint
  /**
   * If this is set, a random half of the request's numeric fields get extreme values. The function must return a random
   * integer below `count`.
   */
  readonly choose?: (count: number) => number
}

/** Returns the dotted field paths, such as `topics.partitions`, of all arrays in a request. */
export function arraysOf(struct: StructType, version: number, prefix = ''): string[] {
  return struct.fields.flatMap(([name, spec]) => {
    if (!isPresent(spec, version)) return []
    const { type } = spec
    const inner = type.kind === 'array' ? type.element : type
    const nested = inner.kind === 'struct' ? arraysOf(inner, version, `${prefix}${name}.`) : []
    return type.kind === 'array' ? [prefix + name, ...nested] : nested
  })
}

const BATCHES = [Codec.GZIP, Codec.SNAPPY, Codec.LZ4, Codec.ZSTD].map((codec) =>
  buildBatch({ codec, records: [{ timestamp: 0, key: null, value: Buffer.alloc(4096) }] }),
)

export function extremeRequest(message: AnyMessage, version: number, shape: Shape): unknown {
  const { longArray, length = 1, isDistinct = false, choose, int64 } = shape

  const structOf = ({ fields }: StructType, path: string, index: number): unknown =>
    Object.fromEntries(
      fields.map(([name, spec]) => {
        if (!isPresent(spec, version)) return [name, defaultOf(spec)]
        if (name === 'resourceType') return [name, 2]
        if (name === 'acks' || (name === 'numPartitions' && choose === undefined)) return [name, 1]
        return [name, WAITS.test(name) ? 0 : anyOf(spec.type, path + name, index)]
      }),
    )

  function anyOf(type: Type, path: string, index: number): unknown {
    switch (type.kind) {
      case 'struct':
        return structOf(type, `${path}.`, index)
      case 'array':
        if (path !== longArray) return [anyOf(type.element, path, index)]
        return Array.from({ length }, (_, at) => anyOf(type.element, path, isDistinct ? at : 0))
      case 'string':
        return index === 0 ? KNOWN : `name-${index}`
      case 'records':
        return BATCHES[index % BATCHES.length]
      default:
        return scalarOf(type, index)
    }
  }

  function scalarOf(type: Type, index: number): unknown {
    if (int64 !== undefined && /int(53|64)/i.test(type.kind)) return int64
    const extremes = EXTREMES[type.kind]
    if (extremes !== undefined && choose?.(2) === 1) return extremes[choose(extremes.length)]
    if (type.kind === 'int32') return index
    return defaultOf({ type } as Parameters<typeof defaultOf>[0])
  }

  return structOf(message.struct, '', 0)
}
