#!/bin/sh
# Starts the demo in a Debian container, and opens a shell there. The cluster ends with the shell; downloads stay.
set -eu
if ! command -v docker >/dev/null 2>&1; then
  echo "Docker is needed, and there is no 'docker' on the PATH. Install it (docs.docker.com), then run this again." >&2
  exit 3
fi
# The clone is copied, because its node_modules may be for another system.
inside='
set -e
apt-get update -q
apt-get install -y -q ca-certificates git make
tar -C /clone --exclude=./node_modules --exclude=./dist -cf - . | tar --no-same-owner -xf -
make up || true
exec bash'
# The overlays of machines cannot be on the container's own, so both directories are volumes.
exec docker run --rm --interactive --tty --privileged --init --cgroupns=host --name quorate-demo \
  --volume "$PWD:/clone:ro" --volume /lib/modules:/lib/modules:ro \
  --volume quorate-cache:/var/cache/quorate --volume /var/lib/quorate \
  --workdir /quorate node:26-trixie-slim bash -c "$inside"
