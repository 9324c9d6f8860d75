# The tests that take too long for each change: fuzzers, sanitizers, mutants, soaks, new seeds, and stock kernels.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        tests: ["--full --fuzz-seconds 300", "--kernels", "--new-seeds"]
    container:
      # Debian 12 with git and npm.
      image: node:24-bookworm
      # The tests make network namespaces and run container runtimes, whose overlays in /tmp cannot lie on the container's overlay.
      options: --privileged --init --volume /tmp
    env:
      # The runner's user owns the clone, and the steps run as root.
      GIT_CONFIG_PARAMETERS: "'safe.directory=*'"
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # With tags, for the tests against the previous release.
          fetch-depth: 0
      - run: ./weave --install boringssl
      - run: ./test/run ${{ matrix.tests }}
        # New seeds find old faults by chance. They fail the nightly run, but not a release, which the push of a tag starts.
        continue-on-error: ${{ matrix.tests == '--new-seeds' && github.event_name == 'push' }}
