/**
 * The pages of the console. Each entry has a name, a path and an optional query that selects data written by the sample
 * shop application.
 */
export const PAGES = [
  ['overview', ''],
  ['topics', 'topics'],
  ['records', 'topic', { name: 'orders' }],
  ['record', 'topic', { name: 'orders', record: '0:5' }],
  ['partitions', 'topic', { name: 'orders', tab: 'partitions' }],
  ['configuration', 'topic', { name: 'customers', tab: 'configuration' }],
  ['groups', 'groups'],
  ['group', 'group', { id: 'billing' }],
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
