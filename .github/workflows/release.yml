# A tag such as v0.3.0 becomes a release of the repository that this runs in. deploy/README.md explains the steps.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
  id-token: write
concurrency: release-${{ github.ref }}
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      # Debian 12 with git and npm. Packages run on the Debian release that built them, and on later ones.
      image: node:24-bookworm
      # Making the image's file system needs mounts.
      options: --privileged --init
    env:
      REGISTRY: ${{ vars.REGISTRY }}
      # The runner's user owns the clone, and the steps run as root.
      GIT_CONFIG_PARAMETERS: "'safe.directory=*'"
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: sh deploy/release/programs.sh
      - run: sh deploy/release/build.sh build/release
      - run: sh deploy/release/push.sh build/release
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - run: sh deploy/release/sign.sh build/release
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - run: sh deploy/release/publish.sh build/release
        env:
          GITHUB_TOKEN: ${{ github.token }}
