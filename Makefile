# Pontoon: one entry for everything. `make help` lists the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help

CARGO ?= cargo
GO    ?= go
TARGET := $(CURDIR)/target
LABRUN := $(TARGET)/labrun
SHIMLIB := go-shim/internal/core/lib/libpontoon.a
HOSTLIB = $(SHIMLIB:.a=)_$(shell $(GO) env GOHOSTOS)_$(shell $(GO) env GOHOSTARCH).a
ARCHIVE := labtests/runner/internal/checkout/archive.tar.gz

# zsh and fish pass on the ~ of PREFIX=~/bin.
home = $(patsubst ~/%,$(HOME)/%,$(1))

# How to run a lab: LAB=/path/to/checkout RUN=regexp COUNT=n JOBS=n RACE=1 VIRTUAL=1 KEEP=kvraft,rsm
CLOCK    = $(if $(filter-out 0,$(VIRTUAL)),-virtual,-real)
LABFLAGS = -root "$(CURDIR)" -impl pontoon $(if $(LAB),-lab "$(LAB)") $(if $(RUN),-run '$(value RUN)') -count $(or $(COUNT),1) $(if $(JOBS),-jobs $(JOBS)) \
           $(if $(filter-out 0,$(RACE)),-race) $(CLOCK) $(if $(KEEP),-keep $(KEEP))

# What the years call the parts of their labs: Raft's are 2A to 2D until 2023, and 3A to 3D since.
PARTS = all 1 2 2A 2B 2C 2D 3A 3B 3C 3D 4A 4B 4C 5A 5B 5C kv

.PHONY: help tools build labrun install serve dist shimlib $(PARTS:%=test-%) test-years test test-long test-beside test-rust test-go test-lab test-peers test-pages test-fixtures test-2026 \
        etcd test-etcd bench-etcd bench-service check fix header bench mutants sim fuzz sanitize search soak clean

help: ## list the targets
	@awk -F':.*## ' '/^## /{print "\n" substr($$0, 4)} /^[a-zA-Z0-9_-]+:.*## /{printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

tools:
	@command -v $(CARGO) >/dev/null || { echo "Rust is missing: install it from https://rustup.rs, so that cargo is on PATH."; exit 2; }
	@command -v $(GO) >/dev/null || { echo "Go is missing: install Go 1.25 or later from https://go.dev/dl, so that go is on PATH."; exit 2; }
	@v=$$(GOTOOLCHAIN=local $(GO) env GOVERSION); v=$${v#go}; major=$${v%%.*}; rest=$${v#*.}; minor=$${rest%%[!0-9]*}; \
	  [ "$$major" -gt 1 ] || { [ "$$major" -eq 1 ] && [ "$${minor:-0}" -ge 25 ]; } || { echo "Go $$v is too old: install Go 1.25 or later from https://go.dev/dl."; exit 2; }
	@cc=$$($(GO) env CC); command -v $${cc%% *} >/dev/null || { echo "A C compiler is missing: install gcc or clang (Go's cgo calls $$cc)."; exit 2; }
	@[ "$$($(GO) env CGO_ENABLED)" = 1 ] || { echo "cgo is switched off: unset CGO_ENABLED or set it to 1."; exit 2; }

build: shimlib labrun ## build libpontoon (target/release, and for Go programs) and labrun (target/labrun)

# labrun carries what it needs of this repository, so that it works anywhere. Without cargo the library is not in it.
CARRIED = go-shim labtests/src labtests/peers docs
labrun: $(if $(shell command -v $(CARGO) 2>/dev/null),shimlib) ## build labrun, one file that needs nothing but Go beside it
	@mkdir -p "$(TARGET)"
	@[ -z "$$(find $(CARRIED) Makefile -newer $(ARCHIVE) 2>&1)" ] || { new=$$(mktemp -d "$(TARGET)/archive.XXXXXX") && trap 'rm -rf "$$new"' EXIT && \
	  lib="$$new/libpontoon/$$($(GO) env GOHOSTOS)-$$($(GO) env GOHOSTARCH)" && mkdir -p "$$lib" && \
	  if [ -f $(SHIMLIB) ]; then strip -S -o "$$lib/libpontoon.a" $(SHIMLIB); else echo "Rust is missing, so labrun will not have Pontoon's Raft. Yours needs no Rust."; fi && \
	  tar -chf - --exclude 'go-shim/internal/core/lib/*.a' $(CARRIED) -C "$$new" libpontoon | gzip -9n >"$$new/archive" && mv "$$new/archive" $(ARCHIVE); }
	@cd labtests/runner && $(GO) build -tags=onefile -buildvcs=false -o "$(LABRUN)" .

BINDIR = $(or $(call home,$(PREFIX)),$(shell $(GO) env GOBIN),$(shell $(GO) env GOPATH)/bin)
install: labrun ## put labrun on the PATH: into PREFIX=/directory, or where go install puts programs
	@mkdir -p "$(BINDIR)" && dir=$$(cd "$(BINDIR)" && pwd) && install "$(LABRUN)" "$$dir/labrun" && echo "labrun is in $$dir now." && \
	  case ":$$PATH:" in *":$$dir:"*) ;; *) echo "Put $$dir on your PATH, too: export PATH=\"\$$PATH:$$dir\"";; esac

serve: shimlib ## three durable servers on this machine that speak Redis' protocol, until Ctrl-C
	@$(GO) -C go-shim/pontoon-kv build -o "$(TARGET)/pontoon-kv" . && exec "$(TARGET)/pontoon-kv" demo "$(TARGET)/serve"

dist: build ## what a release consists of, in target/dist: a Go module proxy, the C library, programs (VERSION=v0.1.0)
	@.ci/dist "$(TARGET)/dist" "$(or $(VERSION),v0.1.0-dev.$(shell date -u +%Y%m%d%H%M%S))"

shimlib: tools
	@$(CARGO) build --release --quiet --target-dir target -p pontoon-ffi
	@[ $(SHIMLIB) -nt target/release/libpontoon.a ] || rust/ffi/pack.sh target/release/libpontoon.a $(SHIMLIB)
	@cmp -s $(SHIMLIB) $(HOSTLIB) || cp $(SHIMLIB) $(HOSTLIB)

## Lab tests on Pontoon: LAB=/path/to/checkout RUN=regexp COUNT=n JOBS=n RACE=1 VIRTUAL=1 KEEP=package
test-1: ## MapReduce
test-2A: ## Raft: leader election (test-3A in a 2024 tree; 2A to 2D work in every year)
test-2B: ## log replication
test-2C: ## persistence
test-2D: ## snapshots
test-all: ## 2A to 2D in one go
test-3A: ## the key/value service (4A in a 2024 tree); KEEP=kvraft: the checkout's own, on Pontoon's Raft
test-3B: ## the key/value service with snapshots
test-4A: ## the controller of shards (5A in a 2024 tree)
test-4B: ## the sharded key/value service
test-5A: ## the same from 2024 on, as are test-2, test-4C, test-5B and test-5C: every part has its year's name
$(PARTS:%=test-%): test-%: tools labrun
	@"$(LABRUN)" test -part $* $(LABFLAGS)
test-years: tools labrun ## every checkout in the folder LABS, and one table
	@[ -n "$(LABS)" ] || { echo "Say where the checkouts are: make test-years LABS=/path/to/folder"; exit 2; }
	@"$(LABRUN)" years -root "$(CURDIR)" -labs "$(LABS)" $(if $(filter-out 0,$(RACE)),-race) $(if $(filter-out 0,$(VIRTUAL)),,-real)

## Before a commit
# Every step has a short part, for make test, and a long one, LONG=1, for make test-long. Two steps run side by side, and
# what only computes is started with nice: suites that measure time get a processor when they need one.
LONG  ?=
SHARED = $(MAKE) --no-print-directory -j2 $(if $(filter output-sync,$(.FEATURES)),-Oline)
GOTEST = test -ldflags "-X pontoon.dev/go-shim/internal/core.LibHash=$$(sha256sum $(SHIMLIB) | cut -c1-16)"

test: tools ## each part of the product once, in four to six minutes
	@echo "Two steps run at a time. A command's output appears when it ends."
	@$(SHARED) LONG= test-rust test-go
	@$(MAKE) --no-print-directory LONG= test-lab

test-long: tools ## the rest: -race, pointer checks, deliberate bugs, every year, other Rafts, whole suites in real time
	@$(SHARED) LONG=1 test-lab test-beside
	@$(MAKE) --no-print-directory -j1 test-peers test-pages
	@$(MAKE) --no-print-directory test-etcd SHORT=1
	@$(MAKE) --no-print-directory test-etcd SUITE=kill COUNT=10
	$(GO) -C go-shim/etcd/suite test .

# The lab's tests wait most of the time: the others run beside them, one after the other.
test-beside: test-rust
	@$(MAKE) --no-print-directory test-go
	@$(MAKE) --no-print-directory test-fixtures

test-rust: tools ## core, simulator, C ABI with C programs (valgrind, sanitizers); LONG=1: deliberate bugs are noticed
	MAKEFLAGS= nice $(CARGO) test --workspace --quiet $(if $(LONG),--features mutants --test mutants --test paper --test golden)

test-go: shimlib ## go-shim, the lab trees' harnesses, labrun; LONG=1: with -race, cgo's strictest checks, every year's adapter
ifeq ($(LONG),)
	nice $(GO) -C go-shim $(GOTEST) ./...
	nice $(GO) -C go-shim/pontoon-kv $(GOTEST) ./...
	nice $(GO) -C go-shim/metrics $(GOTEST) ./...
	nice $(GO) -C go-shim/etcd $(GOTEST) ./...
	$(call TREES,)
	nice $(GO) -C labtests/runner test -short ./...
else
	nice $(GO) -C go-shim $(GOTEST) -race ./...
	GOEXPERIMENT=cgocheck2 nice $(GO) -C go-shim $(GOTEST) -exec 'env GOGC=1' ./...
	$(call TREES,-race)
	nice $(GO) -C labtests/runner test -count=1 -timeout=30m ./...
	nice $(GO) -C labtests/runner test -count=1 -race ./internal/passes
endif
TREES = $(GO) -C labtests/src test $(1) ./labrpc ./labgob ./rafttest ./models ./kvtest ./tester1 ./models1 ./kvtest1 ./shardkv1/shardcfg && \
  $(GO) -C labtests/src test $(1) -run Harness ./raft ./raft1 ./kvraft

test-lab: tools labrun ## the lab trees that come along, on Pontoon in virtual time; LONG=1: in real time, and with -race
ifeq ($(LONG),)
	"$(LABRUN)" test -root "$(CURDIR)" -part kv -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part 5 -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part lock -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part kv
	"$(LABRUN)" test -root "$(CURDIR)" -part 4
	"$(LABRUN)" test -root "$(CURDIR)" -part kvsrv -run '2$$'
	"$(LABRUN)" test -root "$(CURDIR)" -part all
	"$(LABRUN)" test -root "$(CURDIR)" -part all -real -run 'Test(InitialElection2A|BasicAgree2B|Persist12C|SnapshotBasic2D)'
else
	"$(LABRUN)" test -root "$(CURDIR)" -part all -real
	"$(LABRUN)" test -root "$(CURDIR)" -part all -race
	"$(LABRUN)" test -root "$(CURDIR)" -part kv -race
	"$(LABRUN)" test -root "$(CURDIR)" -part all -race -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part rsm -race -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part 5 -race -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part 4 -race
	"$(LABRUN)" test -root "$(CURDIR)" -part kvsrv
	"$(LABRUN)" test -root "$(CURDIR)" -part 2 -lab labtests/src/raft1
	"$(LABRUN)" test -root "$(CURDIR)" -part 1
endif

test-peers: shimlib labrun ## etcd's and hashicorp's Raft behind the lab interface (Go's module proxy has them)
	$(GO) -C labtests/peers test -count=1 ./...
	"$(LABRUN)" test -root "$(CURDIR)" -impl etcd -real -run 'Test(InitialElection2A|BasicAgree2B|FailAgree2B)'
	"$(LABRUN)" test -root "$(CURDIR)" -impl hashicorp -real -run 'Test(InitialElection2A|BasicAgree2B|FailAgree2B)'
	"$(LABRUN)" bench -root "$(CURDIR)" -quick -only '^(seq/3x2000x16|outstanding64|direct64|test/BasicAgree)' -html "$(TARGET)/bench.html" -json "$(TARGET)/bench.json"

CHROMIUM ?= $(firstword $(foreach c,chromium chromium-browser google-chrome,$(shell command -v $(c))))
test-pages: tools ## the HTML pages, in a real headless Chromium without a network (CHROMIUM=/path/to/it)
	@if [ -n "$(CHROMIUM)" ]; then page=$$(ls "$(TARGET)/bench.html" 2>/dev/null); cd labtests/browser && BENCH_PAGE="$$page" CHROMIUM="$(CHROMIUM)" $(GO) test -count=1 .; \
	else echo "Chromium is missing, so the HTML pages are not tested in a browser: apt-get install chromium, or say CHROMIUM=/path/to/it."; [ "$$CI" != true ]; fi

FIXTURE_YEARS = 2017 2018 2020 2021 2022 2023 2024 2025 2026
test-fixtures: tools labrun ## a small lab tree of each year, through the overlay as a user's checkout, and one table
	@rm -rf "$(TARGET)/fixtures"
	@cd labtests/runner && for y in $(FIXTURE_YEARS); do $(GO) run ./internal/fixture/write $$y "$(TARGET)/fixtures/$$y" || exit 1; done
	"$(LABRUN)" years -root "$(CURDIR)" -labs "$(TARGET)/fixtures" -real
	$(MAKE) --no-print-directory test-2026 RUN='Persist13C|UnreliableAgree3C|SnapshotAllCrash3D'

test-2026: tools labrun ## the lab of 2026, every server a process: some ten minutes, or those Raft tests that RUN names
	@rm -rf "$(TARGET)/suites" && cd labtests/runner && $(GO) run ./internal/fixture/write suites "$(TARGET)/suites"
	"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -part all $(if $(RUN),-run '$(value RUN)')
	$(if $(RUN),,"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -part rsm)
	$(if $(RUN),,"$(LABRUN)" test -root "$(CURDIR)" -impl pontoon -lab "$(TARGET)/suites" -part kv)

## etcd on Pontoon's Raft
# etcd comes from Go's module proxy. RAFT=own is etcd on its own Raft, to compare with.
ETCD = $(GO) -C go-shim/etcd/suite run . -work "$(TARGET)/etcd" $(if $(RAFT),-raft $(RAFT))
etcd: shimlib ## build etcd, etcdctl and etcdutl; or put Pontoon under your own program: MODULE=/path/to/it
	@$(if $(MODULE),$(GO) -C go-shim/etcd build -o "$(TARGET)/pontoon-etcd" ./cmd/pontoon-etcd && "$(TARGET)/pontoon-etcd" "$(call home,$(MODULE))",$(ETCD) build)

test-etcd: shimlib ## etcd's own tests: SUITE=integration (or common, e2e, robustness; kill: COUNT rounds of kill -9) RUN=regexp SKIP=regexp COUNT=n SHORT=1 RAFT=own
	@$(ETCD) $(if $(SUITE),-suite $(SUITE)) $(if $(RUN),-run '$(value RUN)') $(if $(SKIP),-skip '$(value SKIP)') $(if $(COUNT),-count $(COUNT)) $(if $(filter-out 0,$(SHORT)),-short) test

bench-etcd: shimlib ## etcd on its own Raft and on Pontoon in turn: two tables; REPEATS=n
	@$(ETCD) $(if $(REPEATS),-repeats $(REPEATS)) bench

bench-service: shimlib ## durable key/value servers in turn, on etcd, on hashicorp's Raft and on Pontoon: two tables; REPEATS=n
	@$(ETCD) $(if $(REPEATS),-repeats $(REPEATS)) bench-service

## Look further
comma := ,
bench: tools labrun ## Pontoon beside other Rafts, or beside another checkout: a table and target/bench.html (QUICK=1 IMPL=pontoon,etcd,PATH AGAINST=/other/checkout ONLY=regexp REPEATS=n)
	@"$(LABRUN)" bench -root "$(CURDIR)" $(if $(QUICK),-quick) $(if $(ONLY),-only '$(value ONLY)') $(if $(REPEATS),-repeats $(REPEATS)) $(if $(LAB),-lab "$(LAB)") \
	  $(if $(IMPL)$(AGAINST),-impl "$(or $(IMPL),pontoon)$(if $(AGAINST),$(comma)$(AGAINST))") -html "$(TARGET)/bench.html" -json "$(TARGET)/bench.json"

sim: tools ## the simulator: SEEDS=0..2000, or SEED=n to replay one with its transcript, up to event STEPS
	@$(CARGO) run --release --quiet -p pontoon-sim -- $(if $(STEPS),--steps $(STEPS)) $(if $(SEED),--seed $(SEED) --trace,--seeds $(or $(SEEDS),0..2000))

search: tools ## every order of events of a small cluster: SERVERS=3 LIMIT=600 (seconds) SEARCH="--elections 2 --proposals 1 --crashes 1"
	@$(CARGO) run --release --quiet -p pontoon-sim -- --search --servers $(or $(SERVERS),3) --seconds $(or $(LIMIT),600) $(SEARCH)

soak: build ## for HOURS=8 (or 0.5): fresh simulator seeds and lab suites in turn, a line per round in target/soak.txt
	@$(CARGO) build --release --quiet --target-dir target -p pontoon-sim
	@rust/sim/soak.sh "$(or $(HOURS),8)" target/release/pontoon-sim "$(LABRUN)" "$(CURDIR)" target/soak.txt

fuzz: tools ## fuzz the C ABI and every decoder, by coverage: about a minute, or EXECS=n per target; ASAN=1 with AddressSanitizer
	@CARGO="$(CARGO)" EXECS="$(EXECS)" ASAN="$(ASAN)" rust/fuzz/fuzz.sh

sanitize: tools ## ThreadSanitizer over the C programs with threads, and AddressSanitizer over the fuzzer's corpus
	@CARGO="$(CARGO)" rust/fuzz/sanitize.sh

mutants: tools labrun ## put every deliberate bug back in turn: which tests notice, and how soon (paper, simulator, lab)
	@"$(LABRUN)" mutants -root "$(CURDIR)"

check: shimlib ## linters and formatters; changes nothing
	@.ci/tidy
	$(CARGO) fmt --all --check
	$(CARGO) fmt --manifest-path rust/fuzz/Cargo.toml --check
	$(CARGO) update --workspace --locked --quiet --manifest-path rust/fuzz/Cargo.toml
	$(CARGO) clippy --workspace --all-targets --all-features --quiet -- -D warnings
	@for d in go-shim go-shim/metrics go-shim/pontoon-kv go-shim/etcd go-shim/etcd/suite go-shim/etcd/suite/hashicorp labtests/src labtests/runner labtests/peers labtests/browser; do \
	  bad=$$(gofmt -l $$d); [ -z "$$bad" ] || { echo "gofmt: $$bad"; exit 1; }; \
	  (cd $$d && $(GO) vet ./...) || exit 1; done
	$(GO) -C go-shim build -tags=pontoon_none ./...
	@echo "check: clean"

fix: ## format, and rewrite the generated header
	$(CARGO) fmt --all
	gofmt -w go-shim labtests
	$(MAKE) --no-print-directory header

header: ## regenerate include/pontoon.h
	UPDATE_HEADER=1 $(CARGO) test --quiet -p pontoon-ffi --test header

clean: ## remove what was built
	$(CARGO) clean --quiet
	rm -f $(dir $(SHIMLIB))*.a $(ARCHIVE)
