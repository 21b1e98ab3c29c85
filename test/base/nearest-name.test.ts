import t from 'tap'
import { nearestName } from '../../src/base/nearest-name.ts'

t.test('for a misspelt name, the most similar of the valid names is suggested', async (t) => {
  const known = ['list', 'describe', 'create', 'delete']
  t.equal(nearestName(known, 'creat'), 'create')
  t.equal(nearestName(known, 'Descripe'), 'describe')
  t.equal(nearestName(known, 'lits'), 'list', 'a swap of neighbours is one edit')
  t.equal(nearestName(known, 'mast'), undefined, 'two edits in four letters are too many')
  t.equal(nearestName(known, ''), undefined)
  t.equal(nearestName([], 'list'), undefined)
})
