# Pontoon: a Raft in Rust, under the Go tests of the 6.824 labs and in Go services. `make help-all` lists the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help

export CARGO ?= cargo
export GO    ?= go
TARGET := $(CURDIR)/target
LABRUN := $(TARGET)/labrun

include labtests/runner/make.mk

## Lab tests on Pontoon: LAB=/path/to/checkout RUN=regexp COUNT=n JOBS=n RACE=1 VIRTUAL=1 KEEP=package LIB=static C_HOST=1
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
$(PART_TARGETS): test-%: tools labrun $(if $(ON_C_HOST),c-host)
	@$(if $(PARTS_IN_PARALLEL),set -o pipefail; )$(RUN_LABRUN) test -part $(PART_OF_TARGET) $(LABFLAGS)$(if $(PARTS_IN_PARALLEL), | labtests/runner/hold-titles.sh)

## Compare, serve and build
compare: tools labrun ## compare Pontoon with etcd's, hashicorp's and a textbook Raft in a short run (LAB=/path/to/checkout adds its Raft; IMPL=pontoon,own,tikv; LIMIT=60s for each run)
	@$(RUN_LABRUN) compare $(ROOT_FLAG) $(call option,-lab,LAB) $(call option,-impl,IMPL) $(RUN_LIMIT) \
	  -html $(call in_target,compare.html) -json $(call in_target,compare.json)

serve: shimlib ## run three durable servers that speak the Redis protocol, until Ctrl-C
	@set -o pipefail && . rust/ffi/progress.sh && with_progress "Building pontoon-kv, which takes about a minute the first time." \
	  $(GO) -C go-shim/pontoon-kv build -v -o $(call in_target,pontoon-kv) .
	@exec $(call in_target,pontoon-kv) demo $(call in_target,serve)

build: shimlib labrun ## build libpontoon (target/release, and for Go programs) and labrun (target/labrun)

# With make -j, cargo and rustc would warn that they cannot reach the job server that MAKEFLAGS names.
tools:
	@[ -x rust/ffi/tools.sh ] || { echo "The scripts are not executable: use git clone, or unpack the archive with unzip or tar." >&2; exit 2; }
	@MAKEFLAGS= rust/ffi/tools.sh

# Before version 4.4, make does not pass the variables of its command line to $(shell).
RUST_SETTINGS = $(foreach name,CARGO GO PATH RUSTC RUSTFLAGS RUSTUP_TOOLCHAIN,$(if $(filter command,$(origin $(name))),$(name)=$(call quote,$($(name)))))
HAS_RUST := $(shell $(RUST_SETTINGS) bash rust/ffi/tools.sh rust 2>/dev/null && echo yes)
labrun: $(if $(HAS_RUST),shimlib) ## build labrun, a single file that needs only Go to run
	@MAKEFLAGS= labtests/runner/build.sh $(call quote,$(TARGET))

BINDIR = # not from the environment
install: labrun ## install labrun into BINDIR=/directory (or PREFIX, which means the same), or where go install puts programs
	@labtests/runner/install.sh $(RUN_LABRUN) $(call quote,$(or $(call path,BINDIR),$(call path,PREFIX),$(shell $(GO) env GOBIN),$(shell $(GO) env GOPATH)/bin))

dist: build ## build a release in target/dist: Go modules, the C library, programs (VERSION=v0.5.0 PLATFORMS="linux-arm64 darwin-arm64")
	@labtests/runner/internal/dist/dist.sh $(call in_target,dist) "$(VERSION)" $(PLATFORMS)

release: ## tag VERSION on a commit that adds the libraries, so that Go modules need no Rust (PLATFORMS as for dist)
	@labtests/runner/internal/dist/release.sh "$(VERSION)" $(PLATFORMS)

shimlib: tools
	@MAKEFLAGS= go-shim/shimlib.sh

# The library is replaced by a rename, because a running test may have loaded the old one.
c-host: shimlib
	@$(CC) -shared -fPIC -O2 -g -Wall -Iinclude -o $(call quote,$(C_HOST_LIBRARY)).$$$$ labtests/plugins/c_host.c \
	  go-shim/internal/core/lib/libpontoon.a -lm -ldl -lpthread && mv $(call quote,$(C_HOST_LIBRARY)).$$$$ $(call quote,$(C_HOST_LIBRARY))

test-years: tools labrun ## test every checkout in the directory LABS and print one table
	@[ -n $(call quote,$(value LABS)) ] || { echo "LABS is not set: run make test-years LABS=/directory/of/checkouts"; exit 2; }
	@$(RUN_LABRUN) years $(ROOT_FLAG) $(call option,-labs,LABS) $(if $(filter-out 0,$(RACE)),-race) $(if $(filter-out 0,$(VIRTUAL)),,-real)

LIST = for target in $(1); do awk -F':.*\#\# ' -v t=$$target 'NF > 1 && $$1 == t {printf "  %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST); done
help: ## list the common targets
	@$(call LIST,test-2A test-2B test-2C test-2D test-all build install serve compare bench check clean)
	@printf '\nLAB=/path/to/checkout runs the lab tests of your checkout, RACE=1 with the race detector, VIRTUAL=1 in virtual time.\n'
	@printf 'make help-all lists more targets and their variables.\n\n'
	@echo "Pontoon's own tests:"
	@$(call LIST,test-quick test)
	@printf '  %-13s %s\n' .ci/run 'a script, before a merge: also linters, the library with -race, compatibility, and every year'
	@$(call LIST,test-release)

help-all: ## list the targets, except those that only the gates use
	@awk -F':.*## ' '/^## /{print "\n" substr($$0, 4)} /^[a-zA-Z0-9_-]+:.*## /{printf "  %-17s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

## etcd on Pontoon's Raft
# etcd comes from Go's module proxy. RAFT=own is etcd on its own Raft, to compare with.
ETCD = $(GO) -C go-shim/etcd/suite run . -work $(call in_target,etcd) $(if $(RAFT),-raft $(RAFT)) $(if $(ETCD_VERSION),-etcd $(ETCD_VERSION))
etcd: shimlib ## build etcd, etcdctl and etcdutl (ETCD_VERSION=3.6 or 3.7); or switch your own program to Pontoon: MODULE=/path/to/it
	@$(if $(value MODULE),$(GO) -C go-shim/etcd build -o $(call in_target,pontoon-etcd) ./cmd/pontoon-etcd && $(call in_target,pontoon-etcd) $(call quote,$(call path,MODULE)),$(ETCD) build)

test-etcd: shimlib ## etcd's own tests: SUITE=integration (or common, e2e, robustness; kill: COUNT rounds of kill -9) RUN=regexp SKIP=regexp COUNT=n SHORT=1 RAFT=own ETCD_VERSION=3.7
	@$(ETCD) $(if $(SUITE),-suite $(SUITE)) $(if $(RUN),-run $(call quote,$(value RUN))) $(if $(SKIP),-skip $(call quote,$(value SKIP))) $(if $(COUNT),-count $(COUNT)) $(if $(filter-out 0,$(SHORT)),-short) test

BENCH = $(GO) -C labtests/bench run . -work $(call in_target,etcd) $(if $(REPEATS),-repeats $(REPEATS)) $(if $(ONLY),-only $(call quote,$(value ONLY))) \
        $(if $(SYSTEMS),-systems "$(SYSTEMS)") $(if $(DURATION),-duration $(DURATION)) $(if $(KILLS),-kills $(KILLS)) -json $(call in_target,$@.json)
bench-etcd: shimlib ## benchmark etcd on Pontoon and on its own Raft: ONLY=regexp REPEATS=n DURATION=5s KILLS=n
	@$(BENCH) etcd

bench-service: shimlib ## benchmark durable servers against dragonboat, hashicorp's Raft, etcd and Redis: as bench-etcd, and SYSTEMS=a,b KEYS=n PROFILE=directory
	@$(BENCH) $(if $(KEYS),-keys $(KEYS)) $(if $(value PROFILE),-cpuprofile $(call quote,$(call absolute,PROFILE))) service

## Benchmarks and deeper testing
comma := ,
bench: tools labrun ## benchmark Pontoon against other Rafts or another checkout: a table and target/bench.html (QUICK=1 IMPL=pontoon,etcd,/my/raft AGAINST=/other/checkout ONLY=regexp REPEATS=n MARKDOWN=1)
	@$(RUN_LABRUN) bench $(ROOT_FLAG) $(if $(MARKDOWN),-markdown) $(if $(QUICK),-quick) $(if $(ONLY),-only $(call quote,$(value ONLY))) $(if $(REPEATS),-repeats $(REPEATS)) $(call option,-lab,LAB) \
	  $(if $(value IMPL)$(value AGAINST),-impl $(call quote,$(or $(call path,IMPL),pontoon)$(if $(value AGAINST),$(comma)$(call path,AGAINST)))) -html $(call in_target,bench.html) -json $(call in_target,bench.json)

sim: tools ## the simulator: SEEDS=0..2000, or SEED=n to replay one with its transcript, up to event STEPS
	@$(CARGO) run --release --quiet -p pontoon-sim -- $(if $(STEPS),--steps $(STEPS)) $(if $(SEED),--seed $(SEED) --trace,--seeds $(or $(SEEDS),0..2000))

search: tools ## explore every order of events in a small cluster: SERVERS=3 LIMIT=600 (seconds) SEARCH="--elections 2 --proposals 1 --crashes 1"
	@$(CARGO) run --release --quiet -p pontoon-sim -- --search --servers $(or $(SERVERS),3) --seconds $(or $(LIMIT),600) $(SEARCH)

soak: build ## alternate new simulator seeds and lab suites for HOURS=8 (or 0.5), with one line per round in target/soak.txt
	@$(CARGO) build --release --quiet --target-dir target -p pontoon-sim
	@rust/sim/soak.sh "$(or $(HOURS),8)" target/release/pontoon-sim $(RUN_LABRUN) $(call quote,$(CURDIR)) target/soak.txt

fuzz: shimlib ## fuzz the C ABI and every decoder in Rust and Go, by coverage: some minutes, or EXECS=n per target; ASAN=1 with AddressSanitizer for Rust
	@CARGO="$(CARGO)" EXECS="$(EXECS)" ASAN="$(ASAN)" rust/fuzz/fuzz.sh
	@EXECS="$(EXECS)" .ci/fuzz-go

sanitize: tools ## ThreadSanitizer over the C programs with threads, and AddressSanitizer over all of them and the fuzzer's corpus
	@CARGO="$(CARGO)" EXECS="$(EXECS)" rust/fuzz/sanitize.sh

mutants: tools labrun test-mutants-go ## enable each deliberate bug in turn and report which tests detect it, and how soon (paper, simulator, lab); REPEATS=n seed ranges and lab passes
	@$(RUN_LABRUN) mutants $(ROOT_FLAG) -ranges $(or $(REPEATS),1) -passes $(or $(REPEATS),1)

mutate: tools $(if $(findstring go-shim,$(IN))$(findstring inject,$(IN)),shimlib) ## list the random mutations that no test detects: IN=rust/core (a crate, package or files) SEED=n COUNT=20 JOBS=n BUDGET=10s ONLY=id,id
	@.ci/mutate $(call quote,$(IN)) $(if $(SEED),-seed $(SEED)) $(if $(COUNT),-count $(COUNT)) $(if $(JOBS),-jobs $(JOBS)) $(if $(BUDGET),-budget $(BUDGET)) $(if $(ONLY),-only $(ONLY))

fix: ## format, and rewrite the generated header
	$(CARGO) fmt --all
	$(CARGO) fmt --manifest-path rust/labrun/Cargo.toml
	gofmt -w go-shim labtests
	$(MAKE) --no-print-directory header

header: ## regenerate include/pontoon.h and go-shim's copy
	UPDATE_HEADER=1 $(CARGO) test --quiet -p pontoon-ffi --test header

pictures: tools labrun ## redraw the pictures in docs with a headless Chromium (CHROMIUM=/path/to/it)
	@CHROMIUM=$(call quote,$(call path,CHROMIUM)) .ci/pictures $(RUN_LABRUN)

clean: ## remove the build products
	$(CARGO) clean --quiet
	rm -f go-shim/internal/core/lib/{*.a,hash.go,pontoon_musl.h}

.PHONY: help help-all tools build labrun install serve dist release shimlib c-host $(PART_TARGETS) test-years
.PHONY: etcd test-etcd bench-etcd bench-service compare bench mutants mutate sim fuzz sanitize search soak
.PHONY: fix header pictures clean

# make test, make check and the other gates. A copy of the source without .ci still builds.
-include .ci/gates.mk
