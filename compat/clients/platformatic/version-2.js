// With `node --import` of this file, a program gets version 2 wherever it loads @platformatic/kafka.
import { registerHooks } from 'node:module'

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === '@platformatic/kafka' ? 'platformatic-2' : specifier, context),
})
