/**
 * The console's pages, as [name, path, optional URL query]. The queries refer to the test data that shop.js creates.
 */
export const PAGES = [
  ['overview', ''],
  ['flow', 'flow'],
  ['trace', 'trace', { key: 'order-42' }],
  ['topics', 'topics'],
  ['records', 'topic', { name: 'orders' }],
  ['record', 'topic', { name: 'orders', record: '0:5' }],
  ['partitions', 'topic', { name: 'orders', tab: 'partitions' }],
  ['configuration', 'topic', { name: 'customers', tab: 'configuration' }],
  ['groups', 'groups'],
  ['group', 'group', { id: 'billing' }],
  ['unconsumed', 'group', { id: 'billing', tab: 'unconsumed' }],
  ['transactions', 'transactions'],
  ['schemas', 'schemas'],
  ['subject', 'subject', { name: 'customers-value' }],
  ['clients', 'clients'],
  ['client', 'client', { id: 'billing-1' }],
  ['cluster', 'cluster'],
  ['broker', 'broker', { id: '3' }],
  ['access', 'access'],
  ['controls', 'controls'],
]
