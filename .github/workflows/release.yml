name: release

on:
  workflow_dispatch:
    inputs:
      version:
        description: The version in Cargo.toml, with a leading v
        required: true

permissions:
  contents: write # to push the tags

jobs:
  tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      VERSION: ${{ inputs.version }}
      RUSTUP_TOOLCHAIN: "1.100.1" # another compiler gives other checksums
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # with the tags, so that an existing version is rejected before the build
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - name: Install the cross toolchains
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal \
            --target aarch64-unknown-linux-gnu,aarch64-apple-darwin,x86_64-apple-darwin
          sudo apt-get update
          sudo apt-get install -y gcc-aarch64-linux-gnu libc6-dev-arm64-cross llvm
          pip install --target "$RUNNER_TEMP/zig" ziglang==0.15.2
          echo "$RUNNER_TEMP/zig/ziglang" >>"$GITHUB_PATH"
      - run: make release VERSION="$VERSION" PLATFORMS="linux-amd64 linux-arm64 darwin-arm64 darwin-amd64"
      - name: Test the tagged library
        run: |
          git worktree add --detach "$RUNNER_TEMP/tagged" "refs/tags/$VERSION"
          go -C "$RUNNER_TEMP/tagged/go-shim" test ./internal/core ./cluster
      - name: Push the tags
        run: git tag --points-at "refs/tags/$VERSION" | xargs git push --atomic origin
