# A tag such as v0.3.0 or v0.3.0-rc.1 becomes a release of the repository that this runs in. deploy/README.md explains the jobs.
# Only sign and publish can write or sign. Jobs name artifacts by id, because any job could replace one that has a name.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
concurrency: release
env:
  REGISTRY: ${{ vars.REGISTRY }}
  # The runner's user owns the clone, and the steps run as root.
  GIT_CONFIG_PARAMETERS: "'safe.directory=*'"
jobs:
  preflight:
    # Has skopeo.
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
      packages: read
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: sh deploy/release/preflight.sh build/release
        env:
          GITHUB_TOKEN: ${{ github.token }}

  build:
    needs: preflight
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # Debian 12 with git and npm.
      image: node:26-bookworm@sha256:b7087bc4d973034b30854b378ba107f9fab622b47514cb7e2592e41b8bab8d49
      # Making the image's file system needs mounts.
      options: --privileged --init
    outputs:
      artifact: ${{ steps.upload.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: sh deploy/release/programs.sh
      - run: sh deploy/release/build.sh build/release
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        id: upload
        with:
          name: built
          path: build/release

  check:
    needs: preflight
    uses: ./.github/workflows/changes.yml

  nightly:
    needs: preflight
    uses: ./.github/workflows/nightly.yml

  k3s:
    needs: build
    # Has systemd, Docker, skopeo and jq.
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          artifact-ids: ${{ needs.build.outputs.artifact }}
          merge-multiple: true
          path: build/release
      - run: sudo sh test/kubernetes/k3s-guides/run.sh build/release

  distributions:
    needs: build
    uses: ./.github/workflows/distributions.yml
    with:
      artifact: ${{ needs.build.outputs.artifact }}

  sign:
    needs: [preflight, build, check, nightly, k3s, distributions]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    # Holds the key, and may require an approval.
    environment: release
    permissions:
      contents: read
      id-token: write
    container: node:26-bookworm@sha256:b7087bc4d973034b30854b378ba107f9fab622b47514cb7e2592e41b8bab8d49
    outputs:
      artifact: ${{ steps.upload.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          artifact-ids: ${{ needs.build.outputs.artifact }}
          merge-multiple: true
          path: build/release
      - run: sh deploy/release/programs.sh
      - run: sh deploy/release/sign.sh build/release
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        id: upload
        with:
          name: signed
          path: build/release

  publish:
    needs: sign
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
      id-token: write
    container: node:26-bookworm@sha256:b7087bc4d973034b30854b378ba107f9fab622b47514cb7e2592e41b8bab8d49
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          artifact-ids: ${{ needs.sign.outputs.artifact }}
          merge-multiple: true
          path: build/release
      - run: sh deploy/release/programs.sh
      - run: sh deploy/release/push.sh build/release
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - run: sh deploy/release/publish.sh build/release
        env:
          GITHUB_TOKEN: ${{ github.token }}
