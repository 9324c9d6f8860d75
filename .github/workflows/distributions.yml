# Installs the packages on the cloud images of Ubuntu and AlmaLinux, each night and before a release.
name: distributions
on:
  workflow_call:
    inputs:
      artifact:
        description: The id of an artifact whose directory "files" has the deb and the rpm.
        type: string
        required: true
permissions:
  contents: read
jobs:
  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        image:
          - https://cloud-images.ubuntu.com/jammy/current/jammy-server-cloudimg-amd64.img
          - https://cloud-images.ubuntu.com/noble/current/noble-server-cloudimg-amd64.img
          - https://repo.almalinux.org/almalinux/9/cloud/x86_64/images/AlmaLinux-9-GenericCloud-latest.x86_64.qcow2
          - https://repo.almalinux.org/almalinux/10/cloud/x86_64/images/AlmaLinux-10-GenericCloud-latest.x86_64.qcow2
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          artifact-ids: ${{ inputs.artifact }}
          merge-multiple: true
          path: build/release
      - run: sudo sh test/package/cloud-image.sh build/release ${{ matrix.image }}
