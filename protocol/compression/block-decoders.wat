;; Decoders for raw blocks of LZ4 and Snappy, for scratch.ts (ADR 18). After a change run `npm run assemble`.
;;
;; Each decodes [$in, $inEnd) to $outStart, and returns the end of the output. It returns -1 if the block is invalid or
;; its output would pass $outEnd. Copies go in steps of 16 bytes, so up to 64 bytes after the input are read, and up to
;; 64 bytes after $outEnd are overwritten. Inputs have at most 4 MiB, so that no sum of lengths overflows.
(module
  (import "scratch" "memory" (memory 1))

  ;; Copies at least $length bytes between ranges that do not overlap.
  (func $copyLiterals (param $in i32) (param $out i32) (param $length i32)
    (local $end i32)
    (local.set $end (i32.add (local.get $out) (local.get $length)))
    (loop $copy
      (v128.store (local.get $out) (v128.load (local.get $in)))
      (v128.store offset=16 (local.get $out) (v128.load offset=16 (local.get $in)))
      (local.set $in (i32.add (local.get $in) (i32.const 32)))
      (local.set $out (i32.add (local.get $out) (i32.const 32)))
      (br_if $copy (i32.lt_u (local.get $out) (local.get $end)))))

  ;; Fills [$out, $end) with repetitions of [$from, $out). Each step doubles the pattern, until it has 16 bytes.
  (func $repeat (param $from i32) (param $out i32) (param $end i32)
    (loop $double
      (if (i32.lt_u (i32.sub (local.get $out) (local.get $from)) (i32.const 16))
        (then
          (v128.store (local.get $out) (v128.load (local.get $from)))
          (local.set $out (i32.add (local.get $out) (i32.sub (local.get $out) (local.get $from))))
          (br $double))))
    (loop $copy
      (v128.store (local.get $out) (v128.load (local.get $from)))
      (local.set $from (i32.add (local.get $from) (i32.const 16)))
      (local.set $out (i32.add (local.get $out) (i32.const 16)))
      (br_if $copy (i32.lt_u (local.get $out) (local.get $end)))))

  ;; A sequence is a token, literals, a distance of 2 bytes and a match. The last sequence ends after its literals. The
  ;; halves of the token are the two lengths; 15 is continued by bytes, up to a byte below 255. A block that
  ;; breaks a rule of `checkBlockEnd` in lz4.ts is invalid too.
  (func (export "lz4") (param $in i32) (param $inEnd i32) (param $outStart i32) (param $outEnd i32) (result i32)
    (local $out i32) (local $token i32) (local $length i32) (local $byte i32) (local $distance i32) (local $from i32)
    (local $end i32) (local $matchStart i32) (local $distanceAt i32) (local $isContinued i32)
    (local.set $out (local.get $outStart))
    (block $invalid
      (loop $sequence
        (local.set $token (i32.load8_u (local.get $in)))
        (local.set $in (i32.add (local.get $in) (i32.const 1)))
        (local.set $length (i32.shr_u (local.get $token) (i32.const 4)))

        ;; Most sequences have at most 14 literals and a match of at most 32 bytes, and are far from both ends. This
        ;; block decodes such a sequence without a branch on its lengths, which the processor could not predict.
        (block $unusual
          (br_if $unusual (i32.eq (local.get $length) (i32.const 15)))
          (br_if $unusual (i32.gt_u (i32.add (local.get $in) (i32.const 32)) (local.get $inEnd)))
          (br_if $unusual (i32.gt_u (i32.add (local.get $out) (i32.const 64)) (local.get $outEnd)))
          (local.set $distanceAt (i32.add (local.get $in) (local.get $length)))
          (local.set $distance (i32.load16_u (local.get $distanceAt)))
          (br_if $unusual (i32.lt_u (local.get $distance) (i32.const 16)))
          ;; $isContinued is 1 if a byte continues the length of the match. Otherwise it is 0, and so is $byte.
          (local.set $isContinued
            (i32.shr_u (i32.add (i32.and (local.get $token) (i32.const 15)) (i32.const 1)) (i32.const 4)))
          (local.set $byte
            (i32.and (i32.load8_u offset=2 (local.get $distanceAt)) (i32.sub (i32.const 0) (local.get $isContinued))))
          (br_if $unusual (i32.gt_u (local.get $byte) (i32.const 13)))
          (local.set $matchStart (i32.add (local.get $out) (local.get $length)))
          (br_if $invalid (i32.gt_u (local.get $distance) (i32.sub (local.get $matchStart) (local.get $outStart))))
          (v128.store (local.get $out) (v128.load (local.get $in)))
          (local.set $from (i32.sub (local.get $matchStart) (local.get $distance)))
          (v128.store (local.get $matchStart) (v128.load (local.get $from)))
          (v128.store offset=16 (local.get $matchStart) (v128.load offset=16 (local.get $from)))
          (local.set $in (i32.add (i32.add (local.get $distanceAt) (i32.const 2)) (local.get $isContinued)))
          (local.set $out
            (i32.add
              (i32.add (local.get $matchStart) (i32.const 4))
              (i32.add (i32.and (local.get $token) (i32.const 15)) (local.get $byte))))
          (br $sequence))

        (if (i32.lt_u (local.get $length) (i32.const 15))
          (then (v128.store (local.get $out) (v128.load (local.get $in))))
          (else
            (loop $more
              (local.set $byte (i32.load8_u (local.get $in)))
              (local.set $in (i32.add (local.get $in) (i32.const 1)))
              (local.set $length (i32.add (local.get $length) (local.get $byte)))
              (br_if $invalid (i32.gt_u (i32.add (local.get $in) (local.get $length)) (local.get $inEnd)))
              (br_if $more (i32.eq (local.get $byte) (i32.const 255))))
            (br_if $invalid (i32.gt_u (i32.add (local.get $out) (local.get $length)) (local.get $outEnd)))
            (call $copyLiterals (local.get $in) (local.get $out) (local.get $length))))
        (local.set $in (i32.add (local.get $in) (local.get $length)))
        (local.set $out (i32.add (local.get $out) (local.get $length)))
        (if (i32.ge_u (local.get $in) (local.get $inEnd))
          (then
            (br_if $invalid (i32.gt_u (local.get $in) (local.get $inEnd)))
            (br_if $invalid (i32.gt_u (local.get $out) (local.get $outEnd)))
            ;; $matchStart is 0 only in a block without a match, since a match follows at least one literal.
            (if (local.get $matchStart)
              (then
                (br_if $invalid (i32.lt_u (local.get $length) (i32.const 5)))
                (br_if $invalid (i32.gt_u (i32.add (local.get $matchStart) (i32.const 12)) (local.get $outEnd)))))
            (return (local.get $out))))

        (local.set $distance (i32.load16_u (local.get $in)))
        (local.set $in (i32.add (local.get $in) (i32.const 2)))
        ;; A distance of 0 is invalid too: minus 1, it wraps around to the largest unsigned number.
        (br_if $invalid
          (i32.ge_u (i32.sub (local.get $distance) (i32.const 1)) (i32.sub (local.get $out) (local.get $outStart))))
        (local.set $from (i32.sub (local.get $out) (local.get $distance)))
        (local.set $matchStart (local.get $out))
        (local.set $length (i32.and (local.get $token) (i32.const 15)))
        (if (i32.eq (local.get $length) (i32.const 15))
          (then
            (loop $more
              (br_if $invalid (i32.ge_u (local.get $in) (local.get $inEnd)))
              (local.set $byte (i32.load8_u (local.get $in)))
              (local.set $in (i32.add (local.get $in) (i32.const 1)))
              (local.set $length (i32.add (local.get $length) (local.get $byte)))
              (br_if $more (i32.eq (local.get $byte) (i32.const 255))))))
        (local.set $length (i32.add (local.get $length) (i32.const 4)))
        (local.set $end (i32.add (local.get $out) (local.get $length)))
        (br_if $invalid (i32.gt_u (local.get $end) (local.get $outEnd)))
        (if (i32.and (i32.ge_u (local.get $distance) (i32.const 16)) (i32.le_u (local.get $length) (i32.const 32)))
          (then
            (v128.store (local.get $out) (v128.load (local.get $from)))
            (v128.store offset=16 (local.get $out) (v128.load offset=16 (local.get $from))))
          (else (call $repeat (local.get $from) (local.get $out) (local.get $end))))
        (local.set $out (local.get $end))
        (br $sequence)))
    (i32.const -1))

  ;; The input begins after the block's length. An element is a tag and what its two low bits say: 0 for literals, else a
  ;; match whose distance has 11 bits, 2 bytes or 4 bytes.
  (func (export "snappy") (param $in i32) (param $inEnd i32) (param $outStart i32) (param $outEnd i32) (result i32)
    (local $out i32) (local $tag i32) (local $kind i32) (local $length i32) (local $bytes i32) (local $distance i32)
    (local $from i32) (local $end i32)
    (local.set $out (local.get $outStart))
    (block $invalid
      (loop $element
        (br_if $invalid (i32.gt_u (local.get $out) (local.get $outEnd)))
        (if (i32.ge_u (local.get $in) (local.get $inEnd))
          (then
            (br_if $invalid (i32.gt_u (local.get $in) (local.get $inEnd)))
            (return (local.get $out))))
        (local.set $tag (i32.load8_u (local.get $in)))
        (local.set $in (i32.add (local.get $in) (i32.const 1)))
        (local.set $kind (i32.and (local.get $tag) (i32.const 3)))
        (local.set $length (i32.add (i32.shr_u (local.get $tag) (i32.const 2)) (i32.const 1)))

        (if (i32.eqz (local.get $kind))
          (then
            (if (i32.le_u (local.get $length) (i32.const 16))
              (then (v128.store (local.get $out) (v128.load (local.get $in))))
              (else
                ;; A length of 61 to 64 means that the real length minus 1 follows, in 1 to 4 bytes.
                (if (i32.gt_u (local.get $length) (i32.const 60))
                  (then
                    (local.set $bytes (i32.sub (local.get $length) (i32.const 60)))
                    (local.set $length
                      (i32.and
                        (i32.load (local.get $in))
                        (i32.shr_u (i32.const -1) (i32.sub (i32.const 32) (i32.shl (local.get $bytes) (i32.const 3))))))
                    (br_if $invalid (i32.ge_u (local.get $length) (i32.sub (local.get $inEnd) (local.get $in))))
                    (local.set $length (i32.add (local.get $length) (i32.const 1)))
                    (local.set $in (i32.add (local.get $in) (local.get $bytes)))))
                (br_if $invalid (i32.gt_u (i32.add (local.get $in) (local.get $length)) (local.get $inEnd)))
                (br_if $invalid (i32.gt_u (i32.add (local.get $out) (local.get $length)) (local.get $outEnd)))
                (call $copyLiterals (local.get $in) (local.get $out) (local.get $length))))
            (local.set $in (i32.add (local.get $in) (local.get $length)))
            (local.set $out (i32.add (local.get $out) (local.get $length)))
            (br $element)))

        ;; The kinds 1 and 2 alternate unpredictably, so `select` chooses between them, without a branch.
        (local.set $length
          (select
            (i32.add (i32.and (i32.shr_u (local.get $tag) (i32.const 2)) (i32.const 7)) (i32.const 4))
            (local.get $length)
            (i32.eq (local.get $kind) (i32.const 1))))
        (local.set $distance
          (select
            (i32.or (i32.shl (i32.shr_u (local.get $tag) (i32.const 5)) (i32.const 8)) (i32.load8_u (local.get $in)))
            (i32.load16_u (local.get $in))
            (i32.eq (local.get $kind) (i32.const 1))))
        (if (i32.eq (local.get $kind) (i32.const 3))
          (then
            (local.set $distance (i32.load (local.get $in)))
            (local.set $in (i32.add (local.get $in) (i32.const 1)))))
        (local.set $in (i32.add (local.get $in) (local.get $kind)))
        ;; A distance of 0 is invalid too: minus 1, it wraps around to the largest unsigned number.
        (br_if $invalid
          (i32.ge_u (i32.sub (local.get $distance) (i32.const 1)) (i32.sub (local.get $out) (local.get $outStart))))
        (local.set $from (i32.sub (local.get $out) (local.get $distance)))
        (local.set $end (i32.add (local.get $out) (local.get $length)))
        (br_if $invalid (i32.gt_u (local.get $end) (local.get $outEnd)))
        (if (i32.and (i32.ge_u (local.get $distance) (i32.const 16)) (i32.le_u (local.get $length) (i32.const 32)))
          (then
            (v128.store (local.get $out) (v128.load (local.get $from)))
            (v128.store offset=16 (local.get $out) (v128.load offset=16 (local.get $from))))
          (else (call $repeat (local.get $from) (local.get $out) (local.get $end))))
        (local.set $out (local.get $end))
        (br $element)))
    (i32.const -1)))
