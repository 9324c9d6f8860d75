# Every change must pass .ci/run, which installs what it needs. Its stages run side by side.
# The README's commands must also work on a new machine with Debian 13 or Ubuntu.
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
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [static, tests, slow --shard 1/2, slow --shard 2/2]
    container:
      # Debian 12 with git and npm.
      image: node:26-bookworm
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
      # The runner's kernel is Ubuntu's, which denies ordinary users the capabilities of a user namespace. Debian's does not.
      - run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: bash .ci/run ${{ matrix.stage }}
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: always()
        with:
          name: reports-check-${{ strategy.job-index }}-attempt-${{ github.run_attempt }}
          path: |
            build/tests-*.json
            build/*.log

  debian-13:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # Debian 12 with git and npm.
      image: node:26-bookworm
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
      # The runner's kernel is Ubuntu's, which denies ordinary users the capabilities of a user namespace. Debian's does not.
      - run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      # In the volume /tmp, because its container runtimes use overlays too.
      - run: ./test/fresh-machine --keep /tmp/fresh trixie
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: always()
        with:
          name: reports-debian-13-attempt-${{ github.run_attempt }}
          path: |
            /tmp/fresh/home/newcomer/weave/build/tests-*.json
            /tmp/fresh/home/newcomer/weave/build/*.log

  # Without a container: as an ordinary user with sudo, beside systemd, AppArmor and a running Docker.
  ubuntu:
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: ubuntu-22.04, lab: ./weave lab }
          # AppArmor denies an ordinary user the capabilities of a user namespace.
          - { system: ubuntu-24.04, lab: sudo ./weave lab }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # With tags, for the tests against the previous release.
          fetch-depth: 0
      - name: Check that without root the lab runs, or names the remedy
        run: ./weave lab 2>lab.log || grep -F 'sudo ./weave lab' lab.log
      - run: ${{ matrix.lab }}
      - run: ./test/run
      - run: npm test
      - name: Check that the clone is unchanged, and that root owns none of its files
        run: |
          git diff --exit-code
          if find . -user root | grep .; then exit 1; fi
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: always()
        with:
          name: reports-${{ matrix.system }}-attempt-${{ github.run_attempt }}
          path: |
            build/tests-*.json
            build/*.log
