# name: describe-runtime
# Prints the version and configuration of containerd, if it is installed.
command -v containerd > /dev/null || exit 0
containerd --version
containerd config dump 2> /dev/null || true
