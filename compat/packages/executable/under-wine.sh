#!/bin/sh
# under-wine.sh PROGRAM ARGUMENT...: runs a program for Windows, and passes on its output. Under wine 8, Node can use files
# but no Unix pipes. So the output goes through files, and the end of the input reaches the program as Ctrl+C.
output=$(mktemp -p "$PROJECT") errors=$(mktemp -p "$PROJECT")
exec 3<&0
wine "$@" >"$output" 2>"$errors" </dev/null 3<&- &
program=$!
{ cat && kill -INT $program; } <&3 >/dev/null 2>&1 &
tail -n +1 -s 0.1 -f --pid=$program "$output" &
forwarder=$!
wait $program
status=$?
wait $forwarder
cat "$errors" >&2
exit $status
