import { poisoning } from '../dist/src/base/poison.js'

poisoning.isOn = true
