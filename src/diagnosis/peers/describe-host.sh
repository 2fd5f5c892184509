# name: describe-host
# Prints the settings that diagnosis/peers/ compares between machines: `@NAME`, a tool's output, `@exit CODE`.
# It writes no file, because any disk may be full. Configuration files can hold secrets: never log the output.

export LC_ALL=C

# section NAME SCRIPT. A dead mount or a stuck systemd must not cost the other sections.
section() {
  echo "@$1"
  timeout -s KILL $((8 * TIME_FACTOR)) bash -o pipefail -c "$2" 2>/dev/null </dev/null
  printf '\n@exit %s\n' "$?"
}

# file_section NAME SCRIPT. grep and find exit alike for a missing file and an unreadable one, so their errors decide.
file_section() {
  # shellcheck disable=SC2016 # the inner shell expands it
  section "$1" 'exec 3>&1
    { '"$2"'; [ $? -le 2 ]; } 2>&1 >&3 | while read -r error; do
      case $error in *": No such file or directory" | *": Not a directory") ;; *) exit 1 ;; esac
    done'
}

CONFIGURATION='/etc/cni/net.d /etc/containerd /etc/crio /etc/modprobe.d /etc/environment /etc/default/kubelet
  /etc/sysconfig/kubelet /var/lib/kubelet/config.yaml /var/lib/kubelet/kubeadm-flags.env /etc/systemd/system.conf
  /etc/systemd/system.conf.d /etc/systemd/system/*.d /run/systemd/system/*.d /etc/systemd/system.control
  /run/systemd/system.control /etc/systemd/system/kubelet.service /etc/systemd/system/containerd.service'
DIRECTORIES='/ /tmp /run /dev/null /dev/shm /etc/resolv.conf /etc/hosts /etc/cni/net.d /opt/cni/bin
  /var/lib/kubelet /var/lib/kubelet/pods /var/lib/containerd /var/log/pods /var/log/containers /run/flannel/subnet.env
  /run/systemd/resolve/resolv.conf /var/log/kubernetes/audit /etc/kubernetes/manifests /etc/kubernetes/pki
  /etc/kubernetes/pki/etcd /etc/kubernetes/pki/etcd/*.key /var/lib/etcd /var/lib/etcd/member /var/lib/etcd/member/snap
  /var/lib/etcd/member/snap/db /var/lib/etcd/member/wal'
export CONFIGURATION DIRECTORIES

# A process that hangs on a disk survives KILL. Behind sed, it does not keep this script's output open.
# shellcheck disable=SC2016 # the inner shell expands these
{
  section links 'ip -details -json link show'
  section routes 'ip -4 route show table all && { [ ! -e /proc/net/if_inet6 ] || ip -6 route show table all; }'
  section rules 'ip -4 rule show'
  section neighbours 'ip -4 neigh show nud permanent'
  section qdiscs 'tc qdisc show'
  # kube-proxy has chains for each Service and endpoint.
  section nftables 'command -v nft >/dev/null || exit 0
    nft --stateless --terse --handle list ruleset | sed -E "/^\tchain [^ ]+\//,/^\t}/d"'
  # nft lists what iptables-nft cannot.
  section iptables 'for program in iptables ip6tables; do
      for save in $program-nft-save $program-legacy-save; do
        command -v $save >/dev/null || continue
        echo "program ${save%-save}"
        $save | sed -E "/KUBE-(SVC|SEP|EXT|FW|SVL)-/d" || [ $save = $program-nft-save ] || exit
      done
    done'
  section mounts 'cat /proc/1/mountinfo'
  # df fails if one mount is unreadable, and still lists the others.
  section space 'df -l --output=pcent,ipcent,target || [ $? = 1 ]'
  section swap 'cat /proc/swaps'
  section sysctls 'sysctl --all --ignore || [ $? = 1 ]'
  section modules '[ ! -e /proc/modules ] || cut -d " " -f 1 /proc/modules'
  section cmdline 'cat /proc/cmdline'
  # systemctl list-unit-files would load every unit file.
  file_section unit-files 'find /etc/systemd/system -maxdepth 1 -lname /dev/null -printf "%f masked\n"
    find /run/systemd/system -maxdepth 1 -lname /dev/null -printf "%f masked-runtime\n"'
  section units 'systemctl list-units --no-legend --plain --state=running,failed'
  section processes 'ps -e -o stat=,pid=,comm= | sed -n "/^[Tt]/p"'
  section limits 'for name in containerd crio kubelet; do
      pid=$(pgrep -ox $name) && sed -nE "s/^Max (open files|processes) +([^ ]+).*/$name\t\1\t\2/p" /proc/$pid/limits
    done; true'
  section process-units 'ps -e -o pid=,unit:200= | tr -s " "'
  section ports 'ss --no-header --listening --tcp --numeric --processes'
  file_section resolvers 'grep -Ha . /etc/resolv.conf /run/systemd/resolve/resolv.conf /etc/nsswitch.conf /etc/hosts'
  # A pattern matches nothing in a directory that cannot be listed.
  file_section files 'ls /etc/systemd/system /run/systemd/system >/dev/null
    find -L $CONFIGURATION -type f -size -65k ! -name "*kubeconfig*" ! -name "*.key" ! -name "*.pem" \
      ! -name "*.cert" -printf "%p\t\n" -exec grep -IHZ . {} + | tr "\0" "\t"'
  file_section directories 'find -L $DIRECTORIES -maxdepth 0 -printf "%p\t%y\t%m\t%u\n"'
  section recent-files 'find -L $CONFIGURATION -type f -ctime -7; true'
  # type skips a program that it cannot read, so find checks the places where that program could be.
  file_section programs 'names="runc containerd containerd-shim-runc-v2 iptables nft mount"
    find -L $(for name in $names; do printf "%s/$name " ${PATH//:/ }; done) -maxdepth 0 -false
    find -L /opt/cni/bin $(type -P $names) -maxdepth 1 -type f -printf "%p\t%m\t%s\t" -exec readlink -f {} \;'
  echo @end
} | sed -n '/^@end$/q; p'
