import t from 'tap'

t.test('a list in a pattern accepts no longer list', async (t) => {
  t.notMatch({ records: ['secret'] }, { records: [] })
  t.notMatch({ isr: [1, 2, 3] }, { isr: [1] })
  t.notHas({ isr: [1, 2, 3] }, { isr: [1] })
  t.notHasStrict({ isr: [1, 2, 3] }, { isr: [1] })
})

t.test('the items of a list are still patterns', async (t) => {
  t.match([{ name: 'orders', partitions: 3 }, 7], [{ name: /^ord/ }, Number])
})
