name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  linux:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the releases are built from the history
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - name: Install Rust and GCC
        run: |
          rustup toolchain install --component clippy,rustfmt "$RUSTUP_TOOLCHAIN"
          sudo add-apt-repository -y ppa:ubuntu-toolchain-r/test
          sudo apt-get install -y g++-16
          printf 'CC=gcc-16\nCXX=g++-16\n' >>"$GITHUB_ENV"
      - run: .ci/run

  newest-debian:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    container: debian:sid-slim
    timeout-minutes: 60
    steps:
      - name: Install only what the README names
        run: |
          apt-get update
          apt-get install -y --no-install-recommends golang-go rustup gcc libc6-dev make git ca-certificates
      - uses: actions/checkout@v5
      - name: Run the README's commands as an ordinary user
        env:
          CI: "" # CI=true makes a missing tool a failure
        run: |
          useradd --create-home user
          chown -R user .
          runuser -u user -- rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
          runuser -u user -- make test-2A test test-c23

  macos:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - run: rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
      - run: make test-2A
      - run: make test-quick
        env:
          CI: "" # macOS has no valgrind, and CI=true makes a missing tool a failure

  release:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - name: Install Rust and GCC
        run: |
          rustup toolchain install --component clippy,rustfmt "$RUSTUP_TOOLCHAIN"
          sudo add-apt-repository -y ppa:ubuntu-toolchain-r/test
          sudo apt-get install -y g++-16
          printf 'CC=gcc-16\nCXX=g++-16\n' >>"$GITHUB_ENV"
      - run: make test-release
