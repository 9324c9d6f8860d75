# Every suite that takes too long for each change, each on a machine of its own. A release runs them too.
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
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        suite:
          - ./test/run --full --shard 1/4 --fuzz-seconds 300
          - ./test/run --full --shard 2/4 --fuzz-seconds 300
          - ./test/run --full --shard 3/4 --fuzz-seconds 300
          - ./test/run --full --shard 4/4 --fuzz-seconds 300
          - ./test/run --new-seeds
          - ./test/run --package
          - ./test/run --kubernetes
          - ./test/run --conformance
          - ./test/run --kernels
          - ./test/long-run --hours 1
          - ./test/mutate
          - ./test/scale/run --hosts 300 --conn-limit 10 --until join
          # In the volume /tmp, because its container runtimes use overlays too.
          - ./test/fresh-machine --keep /tmp/fresh bookworm
          - ./test/fresh-machine --compilers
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
      # Go builds Docker 29, Tailscale, Caddy and Kubernetes' own tests. micromamba installs Kubernetes, Traefik, Gitea and actionlint.
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
          generate-run-shell: false
      - run: ./weave --install boringssl
      # The runner's kernel is Ubuntu's, which denies ordinary users the capabilities of a user namespace. Debian's does not.
      - run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: ${{ matrix.suite }}
        # New seeds find old faults by chance. They fail the nightly run, but not a release, which the push of a tag starts.
        continue-on-error: ${{ matrix.suite == './test/run --new-seeds' && github.event_name == 'push' }}
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: always()
        with:
          name: reports-nightly-${{ strategy.job-index }}-attempt-${{ github.run_attempt }}
          path: |
            build/tests-*.json
            build/*.log
            build/conformance
            build/long-run
            /tmp/fresh/home/newcomer/weave/build/tests-*.json

  packages:
    # A release tests its own packages on these distributions.
    if: github.event_name != 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: node:26-bookworm
    env:
      # The runner's user owns the clone, and the steps run as root.
      GIT_CONFIG_PARAMETERS: "'safe.directory=*'"
    outputs:
      artifact: ${{ steps.upload.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: sh deploy/release/programs.sh
      - run: sh deploy/debian/build.sh build/release/files
      - run: sh deploy/rpm/build.sh build/release/files build/release/files/*.deb
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        id: upload
        with:
          name: packages
          path: build/release

  distributions:
    needs: packages
    uses: ./.github/workflows/distributions.yml
    with:
      artifact: ${{ needs.packages.outputs.artifact }}
