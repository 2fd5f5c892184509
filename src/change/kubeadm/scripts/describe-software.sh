# name: describe-software
# How a node got Kubernetes and its runtime. Arguments: the runtime's unit, then the paths of kubeadm, kubelet, kubectl.
# Prints records separated by tabs: `package GROUP NAME VERSION hold|install`, `program GROUP PATH` for a plain file,
# `config GROUP PATH`, and `source apt PATH` and `key apt PATH` for the repositories of the packages.
unit=$1
shift
packages=

package_of() {
  command -v dpkg-query > /dev/null || return 1
  # dpkg knows /lib and /bin under the name that the package used.
  dpkg-query -S "$1" "${1#/usr}" "/usr$1" 2> /dev/null | sed -n '/^diversion /d; s/[:,].*//p' | head -n 1 | grep .
}
# item KIND GROUP PATH
item() {
  [ -f "$3" ] || return 0
  if package=$(package_of "$3"); then
    packages="$packages $package"
    dpkg-query -W -f="package\t$2\t\${Package}\t\${Version}\t\${db:Status-Want}\n" "$package"
  else
    printf '%s\t%s\t%s\n' "$1" "$2" "$3"
  fi
}
config() { [ ! -e "$2" ] || printf 'config\t%s\t%s\n' "$1" "$2"; }
unit_files() {
  for path in $(systemctl show --value -p FragmentPath -p DropInPaths "$2" 2> /dev/null); do
    case $path in /run/* | *quorate*) ;; *) item config "$1" "$path" ;; esac
  done
}

for path; do item program kubernetes "$path"; done
unit_files kubernetes kubelet.service

case $unit in
  containerd) programs='containerd containerd-shim-runc-v2 ctr runc' settings=/etc/containerd ;;
  crio) programs='crio conmon pinns runc crun' settings='/etc/crio /etc/containers/registries.conf.d' ;;
  cri-docker) programs='cri-dockerd dockerd containerd runc' settings=/etc/docker/daemon.json ;;
  *) programs='' settings='' ;;
esac
for program in $programs; do item program runtime "$(command -v "$program")"; done
for path in $settings /etc/crictl.yaml; do config runtime "$path"; done
for name in "$unit.service" "$unit.socket"; do unit_files runtime "$name"; done

item program helpers "$(command -v crictl)"
# Pod networks install their own plugins, and expect these.
for plugin in loopback portmap bridge host-local ptp bandwidth tuning; do item program helpers "/opt/cni/bin/$plugin"; done
grep -lsE '^\s*(br_netfilter|overlay|ip_vs|net\.(ipv4\.ip_forward|bridge\.))' /etc/modules-load.d/*.conf /etc/sysctl.d/*.conf |
  while IFS= read -r path; do [ -L "$path" ] || config kernel "$path"; done

[ -n "$packages" ] || exit 0
# shellcheck disable=SC2086 # a list
{ apt-cache madison $packages | awk -F '|' '{ split($3, words, " "); print words[1] }'; echo /core:/stable:/v1.; } |
  grep . | sort -u | while IFS= read -r address; do
  grep -lsF -- "$address" /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources
done | sort -u | while IFS= read -r path; do
  printf 'source\tapt\t%s\n' "$path"
  sed -n 's|^[^#]*[sS]igned-[bB]y[=:] *\(/[^] ,]*\).*|key\tapt\t\1|p' "$path"
done
