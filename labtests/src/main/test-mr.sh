#!/usr/bin/env bash
# Tests MapReduce with the applications in ../mrapps. With the argument quiet, what the
# coordinator and the workers print is hidden. TESTS="wc crash" runs these two only.

cd "$(dirname "$0")" || exit 1
socket=/var/tmp/5840-mr-$(id -u)
quiet=$1
limit=45 # seconds for each process

timeout=$(command -v timeout || command -v gtimeout)
limited() (
  if [ "$quiet" = quiet ]; then exec >/dev/null 2>&1; fi
  ${timeout:+"$timeout" -k 2 $limit} "$@"
)
coordinator() { limited ../mrcoordinator ../pg-*.txt; }
worker() { limited ../mrworker "../../mrapps/$1.so"; }

# begin LINE cleans up after the test before.
begin() {
  wait
  rm -rf mr-*
  echo "$1"
}
# verdict TITLE [REASON] ends a test, which has passed if there is no reason.
verdict() {
  if [ -z "$2" ]; then
    echo "--- $1 test: PASS"
  else
    echo "--- $2"
    echo "--- $1 test: FAIL"
    failed=1
  fi
}
output() { cat mr-out* 2>/dev/null | grep . | sort; }
# expect TITLE APPLICATION writes what the outputs should be.
expect() {
  ../mrsequential "../../mrapps/$2.so" ../pg-*.txt || exit 1
  output >"mr-correct-$1.txt"
  rm -f mr-out*
}
compare() {
  if output | cmp -s - "mr-correct-$1.txt"; then verdict "$1"
  else verdict "$1" "$1 output is not the same as mr-correct-$1.txt"; fi
}

test_wc() {
  begin "*** Starting wc test."
  expect wc wc
  coordinator & pid=$!
  sleep 1
  for _ in 1 2 3; do worker wc & done
  wait $pid
  compare wc
}

test_indexer() {
  begin "*** Starting indexer test."
  expect indexer indexer
  coordinator &
  sleep 1
  worker indexer &
  worker indexer
  compare indexer
}

test_map_parallelism() {
  begin "*** Starting map parallelism test."
  coordinator &
  sleep 1
  worker mtiming &
  worker mtiming
  workers=$(output | grep -c '^times-')
  if [ "$workers" != 2 ]; then verdict "map parallelism" "saw $workers workers rather than 2"
  elif ! output | grep -q '^parallel.* 2'; then verdict "map parallelism" "map workers did not run in parallel"
  else verdict "map parallelism"; fi
}

test_reduce_parallelism() {
  begin "*** Starting reduce parallelism test."
  coordinator &
  sleep 1
  worker rtiming &
  worker rtiming
  if [ "$(output | grep -c '^[a-z] 2')" -lt 2 ]; then verdict "reduce parallelism" "too few parallel reduces."
  else verdict "reduce parallelism"; fi
}

# Each map must run exactly once, though more workers come when the first ones have ended.
test_job_count() {
  begin "*** Starting job count test."
  coordinator &
  sleep 1
  for _ in 1 2; do
    worker jobcount &
    worker jobcount
  done
  maps=$(output | cut -d' ' -f2)
  if [ "$maps" != 8 ]; then verdict "job count" "map jobs ran incorrect number of times ($maps != 8)"
  else verdict "job count"; fi
}

# Whichever process ends first, all outputs must be there.
test_early_exit() {
  begin "*** Starting early exit test."
  look() { mkdir mr-first 2>/dev/null && output >mr-first/output; }
  { coordinator; look; } &
  sleep 1
  for _ in 1 2 3; do { worker early_exit; look; } & done
  wait
  if [ ! -s mr-first/output ]; then verdict "early exit" "there is no output"
  elif output | cmp -s - mr-first/output; then verdict "early exit"
  else verdict "early exit" "output changed after first worker exited"; fi
}

# Workers end in the middle of their tasks, and others take their places.
test_crash() {
  begin "*** Starting crash test."
  expect crash nocrash
  limit=120
  { coordinator; touch mr-ended; } &
  sleep 1
  worker crash &
  for _ in 1 2 3; do
    while [ -e "$socket" ] && [ ! -e mr-ended ]; do
      worker crash
      sleep 1
    done &
  done
  wait
  compare crash
}

# The first plugin and the first program compile what the others need, too.
build() { (cd "$1" && go build $3 "$2.go") || exit 1; }
build ../mrapps wc -buildmode=plugin
build . mrworker
builds=()
for app in indexer mtiming rtiming jobcount early_exit crash nocrash; do
  build ../mrapps $app -buildmode=plugin & builds+=($!)
done
for program in mrcoordinator mrsequential mrtexts; do
  build . $program & builds+=($!)
done
for pid in "${builds[@]}"; do wait "$pid" || exit 1; done
./mrtexts || exit 1
rm -rf mr-tmp && mkdir mr-tmp && cd mr-tmp || exit 1

failed=0
for test in ${TESTS:-wc indexer map_parallelism reduce_parallelism job_count early_exit crash}; do "test_$test"; done
if [ $failed = 0 ]; then
  echo "*** PASSED ALL TESTS"
else
  echo "*** FAILED SOME TESTS"
  exit 1
fi
