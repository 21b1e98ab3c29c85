// Makes t.match and t.has compare the lengths of lists. tap first cuts a list to the length of its pattern, so that
// `{ records: [] }` would accept any records. A test that means the first items says so with `slice`.
import { Has } from 'tcompare'

delete Has.prototype.objectAsArray
