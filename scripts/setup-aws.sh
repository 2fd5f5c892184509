#!/bin/sh
# Installs about 2 GB for test/aws: OpenTofu, the AWS provider and the AWS CLI from conda-forge, and moto from PyPI.
set -eu

tools=/var/cache/quorate/test-aws
packages='opentofu=1.11.5 terraform-provider-aws=6.46.0'
cli=2.36.47
requirements=$(dirname "$0")/../test/aws/requirements.txt

if [ "$(id -u)" -ne 0 ]; then
  echo 'setup: these tests need root for their network namespace. Run: sudo make test-all ONLY=aws' >&2
  exit 1
fi
wanted="$packages $(sha256sum <"$requirements")"
mkdir -p "$tools"
# Several checkouts share the directory.
exec 9>"$tools/lock"
flock 9
[ "$(cat "$tools/ready" 2>/dev/null)" != "$wanted" ] || ! ls "$tools/awscli/conda-meta/awscli-$cli-"* >/dev/null 2>&1 || exit 0

echo "setup: installing $packages and moto in $tools"
rm -rf "$tools/ready" "$tools/venv" "$tools/conda" "$tools/awscli" "$tools/downloads"
python3 -m venv "$tools/venv"
"$tools/venv/bin/pip" install --quiet --disable-pip-version-check --no-compile --require-hashes -r "$requirements"

if ! command -v micromamba >/dev/null; then
  RATTLER_CACHE_DIR=$tools/downloads/rattler "$tools/venv/bin/python" - "$tools/downloads/micromamba" <<'PYTHON'
import asyncio, sys
from rattler import VirtualPackage, install, solve

async def main():
    records = await solve(["conda-forge"], ["micromamba >=2,<3"], virtual_packages=VirtualPackage.detect())
    await install(records, sys.argv[1], show_progress=False)

asyncio.run(main())
PYTHON
  PATH=$PATH:$tools/downloads/micromamba/bin
fi
# shellcheck disable=SC2086 # one argument a package
CONDA_PKGS_DIRS=$tools/downloads/packages micromamba create --yes --quiet --prefix "$tools/conda" \
  --override-channels --channel conda-forge $packages
# Apart from the rest: it has a Python of its own, and the machines of the RKE2 test mount it.
CONDA_PKGS_DIRS=$tools/downloads/packages micromamba create --yes --quiet --prefix "$tools/awscli" \
  --override-channels --channel conda-forge "awscli=$cli"
rm -rf "$tools/downloads"
echo "$wanted" >"$tools/ready"
