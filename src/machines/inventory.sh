# name: inventory
# Prints the programs, images and packages of a machine with their digests. Arguments: the packages to look for.
. lib/programs.sh
export LC_ALL=C.UTF-8
echo @stamp
cat "$BINARIES_STAMP" 2>/dev/null
echo @program
installed_programs | xargs -r sha256sum 2>/dev/null
echo @image
[ ! -S /run/containerd/containerd.sock ] || timeout $((20 * TIME_FACTOR)) ctr -n k8s.io images ls 2>/dev/null
echo @package
# shellcheck disable=SC2016 # fields of dpkg-query
dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version}\n' "$@" 2>/dev/null
echo @changed
# dpkg lists files that differ from their package; c marks configuration files. Minimal systems omit documentation.
for package in "$@"; do
  dpkg --verify "$package" 2>/dev/null | grep -vE ' /usr/share/(doc|info|locale|man)/' | sed "s|^|$package |"
done
exit 0
