import * as fc from 'fast-check'
import { PROPERTY_SEED } from '../test/property-seed.ts'

fc.configureGlobal({ seed: PROPERTY_SEED })
