#!/bin/sh
# repeat.sh CLIENT JOURNAL: runs the script CLIENT again and again, with a second's pause. Each run is a round, whose id is its
# start in seconds since 1970. CLIENT gets the id as its argument.
# JOURNAL gets the output of CLIENT, and "ID succeeded" after each round without an error. JOURNAL.errors gets the errors.
mkdir -p "$(dirname "$2")"
while :; do
  id=$(date +%s)
  sh -e "$1" "$id" && echo "$id succeeded"
  sleep 1
done >>"$2" 2>>"$2.errors"
