import t from 'tap'
import { coordinatorPartition, javaHash } from '../../src/base/hash.ts'

t.test('javaHash returns the same as Java String.hashCode', async (t) => {
  t.equal(javaHash(''), 0)
  t.equal(javaHash('a'), 97)
  t.equal(javaHash('hello'), 99162322)
  t.equal(javaHash('polygenelubricants'), -2147483648)
  t.equal(javaHash('é'), 233)
})

t.test(
  'a coordinator key maps to partition abs(hash) mod the partition count, or to partition 0 if its hash is Integer.MIN_VALUE',
  async (t) => {
    t.equal(coordinatorPartition('hello', 50), 99162322 % 50)
    t.equal(coordinatorPartition('polygenelubricants', 50), 0)
  },
)
