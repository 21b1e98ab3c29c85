import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'

/** Thrown when a read meets bytes that it cannot trust. A scan of the segment then finds the extent of the damage. */
export class SuspectedDamage extends ProtocolError {
  constructor(file: string, position: number) {
    super(ErrorCode.CORRUPT_MESSAGE, `${file} is damaged at position ${position}`)
  }
}
