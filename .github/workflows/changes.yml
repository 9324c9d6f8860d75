# Every change must pass .ci/run, which installs what it needs. Its stages run side by side.
name: changes
on:
  workflow_call:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: changes-${{ github.ref }}
  cancel-in-progress: true
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [static, tests, slow]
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
      - run: bash .ci/run ${{ matrix.stage }}
