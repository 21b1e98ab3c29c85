// The encoded WebAssembly module that reduces a buffer to fewer bytes that have the same CRC-32C.
// `npm run assemble` generates this file from crc32c-folding.wat.
export const CRC32C_FOLDING: string = `
AGFzbQEAAAABBwFgA39/fwADAgEABQQBAQEBBxECBm1lbW9yeQIABGZvbGQAAApoAWYAA0AgACAA/QAEACAC/QAEAP1RIAL9AAS/FSAC/QAEnCP9Uf1R
/QsEACAAIAD9AAQQIAL9AAQQ/VEgAv0ABM8VIAL9AASsI/1R/VH9CwQQIABBIGohACACQSBqIQIgACABSQ0ACws=`
