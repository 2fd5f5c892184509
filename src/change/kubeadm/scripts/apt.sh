# name: apt
# Arguments: a mode, then packages as NAME=VERSION. With a trailing ~, another version will do if that one is gone.
#   check:    changes nothing. Files below ./root count as if they were installed.
#   kubeadm:  like check, then unpacks the kubeadm of the first package as $TARGET.
#   download: like check, then downloads them and what they need to $STAGED_PACKAGES, where install finds them.
#   versions: like check, but lists the versions of the first package that the sources have.
#   install:  installs them, and holds the packages in $HOLD.
set -eu
. lib/apt.sh
. lib/delete.sh
mode=$1
shift
options=

if [ "$mode" != install ]; then
  work=$(mktemp -d /var/tmp/quorate-apt.XXXXXX)
  trap 'cd /; delete_trees "$work"' EXIT
  mkdir -p "$work/etc/apt/sources.list.d" "$work/lists/partial" "$work/archives/partial" root
  cp -RL /etc/apt/sources.list* "$work/etc/apt/"
  cp -a /var/lib/apt/lists/. "$work/lists/"
  cp -R root/. "$work/"
  (cd root && find . -type f) | while IFS= read -r path; do
    find "$work/etc/apt" -type f -path '*/sources.list*' -exec sed -i "s|\([= :]\)${path#.}|\1$work${path#.}|" {} +
  done
  options="-o Dir::Etc::SourceList=$work/etc/apt/sources.list -o Dir::Etc::SourceParts=$work/etc/apt/sources.list.d
    -o Dir::State::Lists=$work/lists -o Dir::Cache=$work -o Dir::Log=$work -o APT::Sandbox::User=root"
else
  begin_apt
  [ ! -d "$STAGED_PACKAGES" ] || options="-o Dir::Cache::archives=$STAGED_PACKAGES"
fi
# shellcheck disable=SC2086 # a list
try_update $options
for package; do
  shift
  wanted=${package%\~}
  # shellcheck disable=SC2086 # a list
  [ "$wanted" = "$package" ] || apt-cache $options show "$wanted" 2> /dev/null | grep -q . || wanted=${wanted%%=*}
  set -- "$@" "$wanted"
done
# shellcheck disable=SC2086 # a list
install() { apt $options --no-install-recommends --no-remove --allow-change-held-packages --allow-downgrades install "$@"; }

case $mode in
  install)
    code=0
    [ $# = 0 ] || install "$@" || code=$?
    # shellcheck disable=SC2086 # a list
    [ -z "${HOLD-}" ] || apt-mark hold $HOLD
    end_apt
    exit $code ;;
  check) install --simulate "$@" ;;
  download)
    mkdir -p "$STAGED_PACKAGES/partial"
    options="$options -o Dir::Cache::archives=$STAGED_PACKAGES --download-only"
    install "$@" ;;
  versions)
    # shellcheck disable=SC2086 # a list
    apt-cache $options madison "$1" ;;
  kubeadm)
    cd "$work"
    # shellcheck disable=SC2086 # a list
    apt $options download "$1"
    dpkg-deb -x ./*.deb tree
    mkdir -p "${TARGET%/*}"
    mv "$(find tree -type f -name kubeadm -path '*/bin/*')" "$TARGET" ;;
esac
