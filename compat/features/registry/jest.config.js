export default {
  roots: ['<rootDir>/node_modules/@confluentinc/schemaregistry/dist/e2e'],
  testRegex: 'spec\\.js$',
  testPathIgnorePatterns: [],
  haste: { retainAllFiles: true },
  transform: {},
  testTimeout: 60_000,
  moduleNameMapper: { '^@confluentinc/kafka-javascript$': '<rootDir>/kafka-javascript.cjs' },
}
