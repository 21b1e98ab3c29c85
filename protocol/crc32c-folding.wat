;; The inner loop of crc32c-folder.ts. After a change run `npm run assemble`.
(module
  (memory (export "memory") 1 1)

  ;; XORs each byte of [$at, $end) with three bytes of the history: those 767, 2524 and 5275 bytes before its position.
  ;; $history is the address of the oldest of the three for the first byte. The loop goes in steps of 32 bytes, so up to
  ;; 31 bytes after $end are overwritten.
  (func (export "fold") (param $at i32) (param $end i32) (param $history i32)
    (loop $step
      (v128.store (local.get $at)
        (v128.xor
          (v128.xor (v128.load (local.get $at)) (v128.load (local.get $history)))
          (v128.xor (v128.load offset=2751 (local.get $history)) (v128.load offset=4508 (local.get $history)))))
      (v128.store offset=16 (local.get $at)
        (v128.xor
          (v128.xor (v128.load offset=16 (local.get $at)) (v128.load offset=16 (local.get $history)))
          (v128.xor (v128.load offset=2767 (local.get $history)) (v128.load offset=4524 (local.get $history)))))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (local.set $history (i32.add (local.get $history) (i32.const 32)))
      (br_if $step (i32.lt_u (local.get $at) (local.get $end))))))
