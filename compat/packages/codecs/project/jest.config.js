const tsconfig = { module: 'commonjs', target: 'es2022', esModuleInterop: true, isolatedModules: true }

export default {
  testMatch: ['**/*.jest.ts'],
  transform: { '\\.ts$': ['ts-jest', { tsconfig }] },
  moduleNameMapper: { '^(\\./(?:billing|topics|gen/order_pb))\\.js$': '$1' },
}
