#!/bin/bash
# usage: client.sh plain|cluster HOST PORT PASSWORD. clients_test.go describes the dialogue.
set -eu
options=(-h "$2" -p "$3")
[ "$1" = plain ] || options+=(-c)
[ -z "$4" ] || export REDISCLI_AUTH=$4
work() {
  [ "$(printf 'MULTI\nSET %s 1\nINCR %s\nEXEC\n' "$1" "$1" | redis-cli "${options[@]}" | xargs)" = "OK QUEUED QUEUED OK 2" ] &&
    printf 'INCR %s\r\nDECR %s\r\n' "$1" "$1" | redis-cli "${options[@]}" --pipe | grep -q 'errors: 0, replies: 2'
}
work "cli-$1"
echo ready
read -r
until [ "$(redis-cli "${options[@]}" GET "cli-$1")" = 2 ] && work "cli-after-$1"; do sleep 0.2; done
