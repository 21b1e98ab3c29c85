import { poisoning } from '../src/base/poison.ts'

poisoning.isOn = true
