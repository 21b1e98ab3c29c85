#!/bin/sh
# under-wine.sh PROGRAM ARGUMENT...: runs a program for Windows, and passes on its output. Under wine 8, Node can use files
# but no Unix pipes. A broker gets no --owned, which would read a pipe; the end of the input becomes Ctrl+C instead.
output=$(mktemp -p "$PROJECT") errors=$(mktemp -p "$PROJECT")
exec 3<&0
wine "$@" >"$output" 2>"$errors" <&3 &
program=$!
tail -n +1 -s 0.1 -f --pid=$program "$output" &
wait $program
status=$?
wait
cat "$errors" >&2
exit $status
