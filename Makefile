# Pontoon: one entry for everything. `make help-all` lists the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help

export CARGO ?= cargo
export GO    ?= go
TARGET := $(CURDIR)/target
LABRUN := $(TARGET)/labrun
SHIMLIB := go-shim/internal/core/lib/libpontoon.a

# zsh and fish pass on the ~ of PREFIX=~/bin.
home = $(patsubst ~/%,$(HOME)/%,$(1))

# How to run a lab: LAB=/path/to/checkout RUN=regexp COUNT=n JOBS=n RACE=1 VIRTUAL=1 KEEP=kvraft,rsm LIB=static
CLOCK    = $(if $(filter-out 0,$(VIRTUAL)),-virtual,-real)
# Other tools put a search path into the environment's LIB. The cdylib has only been run on Linux.
LINKAGE  = $(or $(if $(filter environment,$(origin LIB)),$(filter static shared,$(LIB)),$(LIB)),$(if $(filter Linux,$(shell uname -s)),shared,static))
LABFLAGS = -root "$(CURDIR)" -impl pontoon $(if $(LAB),-lab "$(LAB)") $(if $(RUN),-run '$(value RUN)') -count $(or $(COUNT),1) $(if $(JOBS),-jobs $(JOBS)) \
           $(if $(filter-out 0,$(RACE)),-race) $(CLOCK) $(if $(KEEP),-keep $(KEEP)) -lib $(LINKAGE)

# What the years call the parts of their labs: Raft's are 2A to 2D until 2023, and 3A to 3D since.
PARTS = all 1 2 2A 2B 2C 2D 3A 3B 3C 3D 4A 4B 4C 5A 5B 5C kv

.PHONY: help help-all tools build labrun install serve dist shimlib $(PARTS:%=test-%) test-years test-quick test test-race test-release quick-rust quick-go race-shim race-lab pointer-checks test-long test-waiting test-beside test-rust test-go test-shim test-labrun test-lab test-peers test-tikv test-pages test-fixtures test-2026 \
        test-large test-mutants-go test-redis test-compat test-upgrade test-install test-go-versions test-platforms \
        etcd test-etcd bench-etcd bench-service check check-rust check-go fix header pictures compare bench mutants sim fuzz sanitize search soak clean

LIST = for target in $(1); do awk -F':.*\#\# ' -v t=$$target 'NF > 1 && $$1 == t {printf "  %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST); done
help: ## list the common targets
	@$(call LIST,test-2A test-2B test-2C test-2D test-all install serve compare bench check clean)
	@printf '\nLAB=/path/to/checkout runs the lab tests of your checkout. make help-all lists every target and variable.\n\n'
	@echo "Pontoon's own tests:"
	@$(call LIST,test-quick test)
	@printf '  %-13s %s\n' .ci/run 'before a merge: also linters, -race, pointer checks, compatibility, installation and every year'
	@$(call LIST,test-release)

help-all: ## list every target
	@awk -F':.*## ' '/^## /{print "\n" substr($$0, 4)} /^[a-zA-Z0-9_-]+:.*## /{printf "  %-17s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

tools:
	@.ci/tools

build: shimlib labrun ## build libpontoon (target/release, and for Go programs) and labrun (target/labrun)

labrun: $(if $(shell command -v $(CARGO) 2>/dev/null),shimlib) ## build labrun, a single file that needs only Go to run
	@.ci/labrun "$(TARGET)"

BINDIR = # not from the environment
install: labrun ## install labrun into BINDIR=/directory (or PREFIX, which means the same), or where go install puts programs
	@.ci/install "$(LABRUN)" "$(or $(call home,$(BINDIR)),$(call home,$(PREFIX)),$(shell $(GO) env GOBIN),$(shell $(GO) env GOPATH)/bin)"

serve: shimlib ## run three durable servers that speak the Redis protocol, until Ctrl-C
	@$(GO) -C go-shim/pontoon-kv build -o "$(TARGET)/pontoon-kv" . && exec "$(TARGET)/pontoon-kv" demo "$(TARGET)/serve"

dist: build ## build a release in target/dist: Go modules, the C library, programs (VERSION=v0.1.0 PLATFORMS="linux-arm64 darwin-arm64")
	@.ci/dist "$(TARGET)/dist" "$(or $(VERSION),v0.1.4-dev.$(shell date -u +%Y%m%d%H%M%S))" $(PLATFORMS)

shimlib: tools
	@.ci/shimlib

## Lab tests on Pontoon: LAB=/path/to/checkout RUN=regexp COUNT=n JOBS=n RACE=1 VIRTUAL=1 KEEP=package LIB=static
test-1: ## MapReduce
test-2A: ## Raft: leader election (test-3A in a 2024 tree; 2A to 2D work in every year)
test-2B: ## Raft: log replication
test-2C: ## Raft: persistence
test-2D: ## Raft: snapshots
test-all: ## 2A to 2D in one run
test-3A: ## the key/value service (4A in a 2024 tree); KEEP=kvraft runs the checkout's own service on Pontoon's Raft
test-3B: ## the key/value service with snapshots
test-4A: ## the shard controller (5A in a 2024 tree)
test-4B: ## the sharded key/value service
test-5A: ## the sharded service from 2024 on; test-2, test-4C, test-5B and test-5C also follow the checkout's year
$(PARTS:%=test-%): test-%: tools labrun
	@"$(LABRUN)" test -part $* $(LABFLAGS)
test-years: tools labrun ## test every checkout in the directory LABS and print one table
	@[ -n "$(LABS)" ] || { echo "LABS is not set: run make test-years LABS=/directory/of/checkouts"; exit 2; }
	@"$(LABRUN)" years -root "$(CURDIR)" -labs "$(LABS)" $(if $(filter-out 0,$(RACE)),-race) $(if $(filter-out 0,$(VIRTUAL)),,-real)

## Pontoon's own tests
# Every step has a short part, for make test, and a long one, LONG=1, for make test-long. Three steps run side by side,
# because tests in real time mostly wait. What only computes is started with nice, so that they get a processor in time.
LONG  ?=
SHARED = $(MAKE) --no-print-directory -j3 $(if $(filter output-sync,$(.FEATURES)),-Oline)
# make check runs vet. In go test it would analyse every dependency again, for each set of build flags.
GOTEST = test -vet=off -ldflags "-X pontoon.dev/go-shim/internal/core.LibHash=$$(cksum <$(SHIMLIB) | tr -cd 0-9)"
# These mostly compile and link, which takes less time with fewer garbage collections. The tests of the library keep
# Go's default, because some of them measure memory, and so do the benchmarks.
test-labrun test-lab test-fixtures test-pages test-compat test-install test-go-versions etcd: export GOGC ?= 400

# The bundled labs accept a history that they cannot check in a second, as the course's do. Pontoon's own tests must not.
test-quick test-lab race-lab test-fixtures test-2026: export PONTOON_COMPLETE_CHECKS = 1
RUSTTEST = MAKEFLAGS= RUSTC_WRAPPER="$${RUSTC_WRAPPER-$(CURDIR)/.ci/rustc-tests}" nice $(CARGO) test --workspace --quiet

test-quick: tools labrun ## after an edit: the core's paper tests, the C ABI, the shim's packages, and parts 2A to 2D in virtual time
	@$(SHARED) quick-rust quick-go
	@"$(LABRUN)" test -root "$(CURDIR)" -part all
quick-rust:
	$(RUSTTEST) --test paper --test header --test layout --test c_programs
quick-go:
	$(GO) -C go-shim $(GOTEST) ./...

test: tools ## before a commit: each part of the product once
	@echo "Three steps run at a time. A command's output appears when it ends."
	@$(SHARED) LONG= test-rust test-go test-lab

test-release: ## before a release: every suite
	@.ci/run release

test-race: tools labrun ## the library and the lab adapter with -race, and with cgo's strictest pointer checks
	@$(SHARED) race-shim race-lab pointer-checks
race-shim: shimlib
	nice $(GO) -C go-shim $(GOTEST) -race ./...
	nice $(GO) -C go-shim/metrics $(GOTEST) -race ./...
	nice $(GO) -C go-shim/etcd $(GOTEST) -race .
	nice $(GO) -C go-shim/etcd $(GOTEST) -race -modfile=raft37.mod -tags=raft37 .
race-lab: labrun
	@.ci/test-lab "$(LABRUN)" race
pointer-checks: shimlib
	GOEXPERIMENT=cgocheck2 nice $(GO) -C go-shim $(GOTEST) -exec 'env GOGC=1' ./...

test-long: tools ## the slow tests: -race, pointer checks, deliberate bugs, every year, other Rafts, whole suites in real time
	@$(SHARED) LONG=1 test-waiting test-labrun test-beside
	@$(MAKE) --no-print-directory test-etcd SHORT=1
	@$(MAKE) --no-print-directory test-etcd SUITE=kill COUNT=10

test-waiting: test-lab
	PONTOON_LONG=1 $(GO) -C go-shim/pontoon-kv $(GOTEST) -run StatefulSet .
	@$(MAKE) --no-print-directory test-fixtures
test-beside: test-rust
	@$(MAKE) --no-print-directory test-shim
	@$(MAKE) --no-print-directory test-peers
	@nice $(MAKE) --no-print-directory test-pages
	@nice $(MAKE) --no-print-directory etcd
	nice $(GO) -C go-shim/etcd/suite test -vet=off .

test-rust: tools ## core, simulator, C ABI with C programs (valgrind, sanitizers); LONG=1: check that deliberate bugs are detected
	$(RUSTTEST) $(if $(LONG),--features mutants --test mutants --test golden)

test-go: test-shim test-labrun ## go-shim, the lab trees' harnesses, labrun; LONG=1: with -race, cgo's strictest checks, every year's adapter, the tools

test-shim: shimlib
ifeq ($(LONG),)
	$(GO) -C go-shim $(GOTEST) ./...
	$(GO) -C go-shim/pontoon-kv $(GOTEST) -parallel 4 ./...
	nice $(GO) -C go-shim/metrics $(GOTEST) ./...
	nice $(GO) -C go-shim/operatorsearch $(GOTEST) ./...
	nice $(GO) -C go-shim/example/bolt $(GOTEST) .
	nice $(GO) -C go-shim/etcd $(GOTEST) .
else
	@$(MAKE) --no-print-directory -j1 race-shim pointer-checks
	nice $(GO) -C go-shim/operatorsearch $(GOTEST) ./finite ./peers -run NoViolation -seeds 150
	nice $(GO) -C go-shim/etcd $(GOTEST) ./cmd/...
	nice $(GO) -C labtests/bench $(GOTEST) .
endif

test-labrun: shimlib
ifeq ($(LONG),)
	nice $(GO) -C labtests/runner test -vet=off -short ./...
	$(call TREES,)
else
	nice $(GO) -C labtests/runner test -vet=off -count=1 -timeout=40m ./benchreport/... ./internal/...
	for letters in A-D E-K L-R ^A-R; do nice $(GO) -C labtests/runner test -vet=off -count=1 -timeout=40m -run "^Test[$$letters]" . || exit; done
	nice $(GO) -C labtests/runner test -vet=off -count=1 -race ./internal/passes
	$(call TREES,-race)
endif
TREES = export PONTOON_COMPLETE_CHECKS=1 && nice $(GO) -C labtests/src test -vet=off $(1) ./labrpc ./labgob ./rafttest ./models ./kvtest ./tester1 ./models1 ./kvtest1 ./shardkv1/shardcfg && \
  nice $(GO) -C labtests/src test -vet=off $(1) -run Harness ./raft ./raft1 ./kvraft

test-lab: tools labrun ## the bundled lab tests on Pontoon in virtual time; LONG=1: in real time, and with -race
	@.ci/test-lab "$(LABRUN)" $(if $(LONG),long)
	@$(if $(LONG),.ci/test-lab "$(LABRUN)" race)

test-peers: shimlib labrun ## etcd's and hashicorp's Raft behind the lab interface (downloads their modules)
	nice $(GO) -C labtests/peers test -vet=off -count=1 ./...
	"$(LABRUN)" test -root "$(CURDIR)" -impl etcd -real -run 'Test(InitialElection2A|BasicAgree2B|FailAgree2B)'
	"$(LABRUN)" test -root "$(CURDIR)" -impl hashicorp -real -run 'Test(InitialElection2A|BasicAgree2B|FailAgree2B)'
	"$(LABRUN)" bench -root "$(CURDIR)" -quick -only '^(seq/3x2000x16|outstanding64|direct64|test/BasicAgree)' -html "$(TARGET)/bench.html" -json "$(TARGET)/bench.json"

test-tikv: tools labrun ## TiKV's Raft as a shared library under three lab tests (downloads its crates)
	CARGO_PROFILE_RELEASE_OPT_LEVEL=0 "$(LABRUN)" test -root "$(CURDIR)" -impl tikv -verify -run 'ReElection|FailAgree|SnapshotInstallCrash'

test-pages: tools ## the HTML pages, in a real headless Chromium without a network (CHROMIUM=/path/to/it)
	@CHROMIUM="$(CHROMIUM)" .ci/test-pages

FIXTURE_YEARS = 2017 2018 2020 2021 2022 2023 2024 2025 2026
test-fixtures: tools labrun ## test a small lab tree of each year as a user's checkout and print one table
	@.ci/fixtures "$(TARGET)/fixtures" $(FIXTURE_YEARS)
	"$(LABRUN)" years -root "$(CURDIR)" -labs "$(TARGET)/fixtures" -real
	$(MAKE) --no-print-directory test-2026 RUN='Persist13C|UnreliableAgree3C|SnapshotAllCrash3D'
	"$(LABRUN)" test kvraft -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -virtual -run 'SnapshotSize|SnapshotRecover4C'

test-2026: tools labrun ## the 2026 lab with real processes, then with seeds in one: about ten minutes; RUN=regexp selects Raft tests
	@.ci/fixtures "$(TARGET)/suites" suites
	"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -real -part all $(if $(RUN),-run '$(value RUN)')
	$(if $(RUN),,"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -real -part rsm)
	$(if $(RUN),,"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -real -part kv)
	"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -virtual -verify -part all $(if $(RUN),-run '$(value RUN)')

test-large: shimlib ## the bbolt example with STATE_MIB=2048 on slow links and tight volumes, under writes: 20 minutes, and ten times the state on disk
	$(GO) -C go-shim/example/bolt $(GOTEST) -count=1 -timeout=0 -v -run LargeState . -state-mib $(or $(STATE_MIB),2048) $(if $(VOLUMES),-volumes "$(abspath $(call home,$(VOLUMES)))")

test-mutants-go: shimlib ## remove each safety guard of package raft in turn, and check that its test notices
	$(GO) -C go-shim/internal/mutants $(GOTEST) -count=1 -v . -mutants

test-redis: tools ## pontoon-kv against redis-server and five real clients, and with -race (needs pip and npm)
	@.ci/test-redis

test-compat: ## check that the APIs, make targets and flags of every release still hold, and its behavior with slow servers
	@.ci/compat
	@.ci/compat-slow

test-upgrade: tools ## upgrade a pontoon-kv cluster of each release under writes and faults (RELEASES="f46fc80 9c687ee d70c5664 542ceaf8")
	@.ci/test-upgrade $(RELEASES)

test-install: build ## install from a git URL and from make dist, then run part 2A outside the checkout; also LIB=static
	@.ci/test-install

test-go-versions: shimlib ## run part 2A with Go 1.24 (which downloads 1.25), 1.26 and 1.27
	@.ci/test-go-versions

test-platforms: build ## link the tests for each other platform whose toolchain is installed (or PLATFORMS), and run Linux's under qemu
	@.ci/test-platforms $(PLATFORMS)

## etcd on Pontoon's Raft
# etcd comes from Go's module proxy. RAFT=own is etcd on its own Raft, to compare with.
ETCD = $(GO) -C go-shim/etcd/suite run . -work "$(TARGET)/etcd" $(if $(RAFT),-raft $(RAFT)) $(if $(ETCD_VERSION),-etcd $(ETCD_VERSION))
etcd: shimlib ## build etcd, etcdctl and etcdutl (ETCD_VERSION=3.6 or 3.7); or switch your own program to Pontoon: MODULE=/path/to/it
	@$(if $(MODULE),$(GO) -C go-shim/etcd build -o "$(TARGET)/pontoon-etcd" ./cmd/pontoon-etcd && "$(TARGET)/pontoon-etcd" "$(call home,$(MODULE))",$(ETCD) build)

test-etcd: shimlib ## etcd's own tests: SUITE=integration (or common, e2e, robustness; kill: COUNT rounds of kill -9) RUN=regexp SKIP=regexp COUNT=n SHORT=1 RAFT=own ETCD_VERSION=3.7
	@$(ETCD) $(if $(SUITE),-suite $(SUITE)) $(if $(RUN),-run '$(value RUN)') $(if $(SKIP),-skip '$(value SKIP)') $(if $(COUNT),-count $(COUNT)) $(if $(filter-out 0,$(SHORT)),-short) test

BENCH = $(GO) -C labtests/bench run . -work "$(TARGET)/etcd" $(if $(REPEATS),-repeats $(REPEATS)) $(if $(ONLY),-only '$(value ONLY)') \
        $(if $(SYSTEMS),-systems "$(SYSTEMS)") $(if $(DURATION),-duration $(DURATION)) $(if $(KILLS),-kills $(KILLS)) -json "$(TARGET)/$@.json"
bench-etcd: shimlib ## benchmark etcd on Pontoon and on its own Raft: ONLY=regexp REPEATS=n DURATION=5s KILLS=n
	@$(BENCH) etcd

bench-service: shimlib ## benchmark durable servers against dragonboat, hashicorp's Raft, etcd and Redis: as bench-etcd, and SYSTEMS=a,b KEYS=n PROFILE=directory
	@$(BENCH) $(if $(KEYS),-keys $(KEYS)) $(if $(PROFILE),-cpuprofile "$(abspath $(call home,$(PROFILE)))") service

## Benchmarks and deeper testing
compare: tools labrun ## compare Pontoon with etcd's, hashicorp's, TiKV's and a textbook Raft in a short run (LAB=/path/to/checkout)
	@"$(LABRUN)" compare -root "$(CURDIR)" $(if $(LAB),-lab "$(LAB)")

comma := ,
bench: tools labrun ## benchmark Pontoon against other Rafts or another checkout: a table and target/bench.html (QUICK=1 IMPL=pontoon,etcd,PATH AGAINST=/other/checkout ONLY=regexp REPEATS=n MARKDOWN=1)
	@"$(LABRUN)" bench -root "$(CURDIR)" $(if $(MARKDOWN),-markdown) $(if $(QUICK),-quick) $(if $(ONLY),-only '$(value ONLY)') $(if $(REPEATS),-repeats $(REPEATS)) $(if $(LAB),-lab "$(LAB)") \
	  $(if $(IMPL)$(AGAINST),-impl "$(or $(IMPL),pontoon)$(if $(AGAINST),$(comma)$(AGAINST))") -html "$(TARGET)/bench.html" -json "$(TARGET)/bench.json"

sim: tools ## the simulator: SEEDS=0..2000, or SEED=n to replay one with its transcript, up to event STEPS
	@$(CARGO) run --release --quiet -p pontoon-sim -- $(if $(STEPS),--steps $(STEPS)) $(if $(SEED),--seed $(SEED) --trace,--seeds $(or $(SEEDS),0..2000))

search: tools ## explore every order of events in a small cluster: SERVERS=3 LIMIT=600 (seconds) SEARCH="--elections 2 --proposals 1 --crashes 1"
	@$(CARGO) run --release --quiet -p pontoon-sim -- --search --servers $(or $(SERVERS),3) --seconds $(or $(LIMIT),600) $(SEARCH)

soak: build ## alternate new simulator seeds and lab suites for HOURS=8 (or 0.5), with one line per round in target/soak.txt
	@$(CARGO) build --release --quiet --target-dir target -p pontoon-sim
	@rust/sim/soak.sh "$(or $(HOURS),8)" target/release/pontoon-sim "$(LABRUN)" "$(CURDIR)" target/soak.txt

fuzz: tools ## fuzz the C ABI and every decoder, by coverage: about a minute, or EXECS=n per target; ASAN=1 with AddressSanitizer
	@CARGO="$(CARGO)" EXECS="$(EXECS)" ASAN="$(ASAN)" rust/fuzz/fuzz.sh

sanitize: tools ## ThreadSanitizer over the C programs with threads, and AddressSanitizer over the fuzzer's corpus
	@CARGO="$(CARGO)" EXECS="$(EXECS)" rust/fuzz/sanitize.sh

mutants: tools labrun test-mutants-go ## enable each deliberate bug in turn and report which tests detect it, and how soon (paper, simulator, lab); REPEATS=n seed ranges and lab passes
	@"$(LABRUN)" mutants -root "$(CURDIR)" -ranges $(or $(REPEATS),1) -passes $(or $(REPEATS),1)

check: tools ## run the linters and check the formatting
	@.ci/tidy
	@$(SHARED) check-go check-rust
	@echo "check: clean"

check-rust:
	$(CARGO) fmt --all --check
	$(CARGO) fmt --manifest-path rust/fuzz/Cargo.toml --check
	$(CARGO) update --workspace --locked --quiet --manifest-path rust/fuzz/Cargo.toml
	$(CARGO) clippy --workspace --all-targets --all-features --quiet -- -D warnings
	$(CARGO) clippy -p pontoon-core --quiet -- -D warnings
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --workspace --no-deps --quiet
	$(CARGO) fmt --manifest-path rust/labrun/Cargo.toml --check
	LABRUN_PROGRAM=/dev/null $(CARGO) clippy --manifest-path rust/labrun/Cargo.toml --target-dir target --locked --quiet -- -D warnings

check-go: shimlib
	@.ci/lint
	$(GO) -C go-shim build -tags=pontoon_none ./...

fix: ## format, and rewrite the generated header
	$(CARGO) fmt --all
	$(CARGO) fmt --manifest-path rust/labrun/Cargo.toml
	gofmt -w go-shim labtests
	$(MAKE) --no-print-directory header

header: ## regenerate include/pontoon.h and go-shim's copy
	UPDATE_HEADER=1 $(CARGO) test --quiet -p pontoon-ffi --test header

pictures: tools labrun ## redraw the pictures in docs with a headless Chromium (CHROMIUM=/path/to/it)
	@CHROMIUM="$(CHROMIUM)" .ci/pictures "$(LABRUN)"

clean: ## remove the build products
	$(CARGO) clean --quiet
	rm -f $(dir $(SHIMLIB))*.a
