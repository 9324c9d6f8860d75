#!/bin/sh
# preflight.sh DIR: checks the tag, the versions and the registry's login, so that a mistake stops a release before its hours of tests.
set -eu
. "$(dirname "$0")/context.sh"
log_in_to_registry
echo "$tag will be published to $repository and $image"
