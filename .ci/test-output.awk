# Reads the output of one suite for the script try. The variable tool is cargo, or go or labrun with -v.
#
# It prints the output as that tool would without -v, and writes three files whose names begin with the variable file:
#   .passed   the number of tests that passed, without subtests
#   .failure  the lines that belong to failures
#   .names    a line for each failed test: its name, a tab, and its package, cargo's flags or labrun's command

function show_failure(text) { print text; print text >(file ".failure") }
function note_failed(name) { failed[++failures] = name }
function locate_failed(place) { while (located < failures) print failed[++located] "\t" place >(file ".names") }
function top_level(name) { sub(/\/.*/, "", name); return name }

# A test's output is held until its verdict is known. Go prints that of a subtest after that of its parent.
function hold() { held[++lines] = $0; owner[lines] = current }

# release prints the held lines of the tests that have not passed.
function release(is_failure,    line) {
  for (line = 1; line <= lines; line++) {
    if (owner[line] in is_fine || top_level(owner[line]) in is_fine) continue
    if (is_failure) show_failure(held[line]); else print held[line]
  }
  lines = 0
  current = ""
  split("", is_fine); split("", running)
}

# A package ends with tests still running if it has crashed or timed out.
function fail_go_package(package,    name) {
  for (name in running) note_failed(name)
  release(1)
  locate_failed(package)
}

function read_go() {
  if (/^=== (RUN|CONT|NAME|PAUSE) /) {
    current = $3
    if ($2 == "PAUSE") delete running[current]
    else if (current != "" && current == top_level(current)) running[current] = 1
  } else if (/^ *--- (PASS|SKIP|FAIL): /) {
    if (/^--- PASS/) passed++
    if (/^--- FAIL/) note_failed($3)
    delete running[$3]
    current = ""
    if ($2 == "FAIL:") hold(); else is_fine[$3] = 1
  } else if (/^FAIL\t/) {
    hold()
    owner[lines] = ""
    fail_go_package($2)
  } else if (/^ok  \t/) {
    release(0)
    print
  } else if (!/^PASS$/ && !/^\?.*\[no test files\]$/) {
    hold()
  }
}

function read_cargo(    text) {
  if (/^---- .* stdout ----$/) { in_failure = 1; note_failed(substr($0, 6, length($0) - 17)) }
  if (/^test result: /) passed += $4
  if (/^error: .*to rerun pass `/) {
    split($0, text, "`")
    if (located == failures) note_failed("a crash in " text[2])
    locate_failed(text[2])
  }
  if (in_failure || /^error: |^Caused by:|^  process didn.t exit/) show_failure($0); else print
  if (/^test result: /) in_failure = 0
}

# A test's output comes before its verdict, and labrun's report of a failure after it.
function read_labrun() {
  if (/^=== (RUN|CONT|NAME|PAUSE) /) return
  if (/^--- (PASS|SKIP): /) {
    if ($2 == "PASS:") passed++
    release(0)
    in_failure = 0
    return
  }
  if (/^--- FAIL: /) { in_failure = 1; note_failed($3) }
  if (/^ok\t/ && match($0, /[0-9]+ of [0-9]+ scenarios? passed/)) passed += substr($0, RSTART) # labrun check
  hold()
  if (in_failure) release(1)
  if (match($0, /repeat it with: /)) locate_failed(substr($0, RSTART + RLENGTH))
}

tool == "go" { read_go() }
tool == "cargo" { read_cargo() }
tool == "labrun" { read_labrun() }

END {
  if (tool == "go") fail_go_package(""); else release(0)
  locate_failed("")
  print passed + 0 >(file ".passed")
}
