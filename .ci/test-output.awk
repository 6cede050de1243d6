# Reads the output of one suite for the script try. The variable tool is cargo, or go or labrun with -v.
#
# It prints the output as that tool would without -v, and writes three files whose names begin with the variable file:
#   .passed   the number of tests that passed, without subtests
#   .failure  the lines that belong to failures
#   .names    a line for each failed test: its name, a tab, and its package, cargo's flags or labrun's command

function show_failure(text) { printf "%s", text; printf "%s", text >(file ".failure") }
function note_failed(name) { failed[++failures] = name }
function locate_failed(place) { while (located < failures) print failed[++located] "\t" place >(file ".names") }

# A package ends with tests in progress if it has crashed or timed out.
function end_go_package(package,    name) {
  for (name in held) {
    show_failure(held[name])
    if (!(name in paused)) note_failed(name)
  }
  split("", held); split("", paused)
  current = ""
  locate_failed(package)
}

function read_go(    parts) {
  if (/^=== (RUN|CONT|NAME|PAUSE) /) {
    split($3, parts, "/")
    current = parts[1]
    if (current != "") held[current] = held[current]
    if ($2 == "PAUSE" && $3 == current) paused[current] = 1
    else if ($2 == "CONT") delete paused[current]
  } else if (/^--- (PASS|SKIP|FAIL): /) {
    if ($2 == "PASS:") passed++
    if ($2 == "FAIL:") { note_failed($3); show_failure($0 "\n" held[$3]) }
    delete held[$3]
    current = ""
  } else if (/^FAIL\t/) {
    end_go_package($2)
    show_failure($0 "\n")
  } else if (/^ok  \t/) {
    split("", held); split("", paused)
    current = ""
    print
  } else if (/^ +--- (PASS|SKIP): / || /^PASS$/ || /^\?.*\[no test files\]$/) {
    return
  } else if (current != "") {
    held[current] = held[current] $0 "\n"
  } else {
    show_failure($0 "\n")
  }
}

function read_cargo(    text) {
  if (/^---- .* stdout ----$/) { is_failure = 1; note_failed(substr($0, 6, length($0) - 17)) }
  if (/^test result: /) passed += $4
  if (is_failure) show_failure($0 "\n"); else print
  if (/^test result: /) is_failure = 0
  if (/^error: .*to rerun pass `/) { split($0, text, "`"); locate_failed(text[2]) }
}

# A test's output comes before its verdict, and labrun's report of a failure after it.
function read_labrun() {
  if (/^=== (RUN|CONT|NAME|PAUSE) /) return
  if (/^--- (PASS|SKIP): /) {
    if ($2 == "PASS:") passed++
    printf "%s", pending
    pending = ""
    is_failure = 0
    return
  }
  if (/^--- FAIL: /) { is_failure = 1; note_failed($3) }
  pending = pending $0 "\n"
  if (is_failure) { show_failure(pending); pending = "" }
  if (match($0, /repeat it with: /)) locate_failed(substr($0, RSTART + RLENGTH))
}

tool == "go" { read_go() }
tool == "cargo" { read_cargo() }
tool == "labrun" { read_labrun() }

END {
  if (tool == "go") end_go_package("")
  locate_failed("")
  printf "%s", pending
  print passed + 0 >(file ".passed")
}
