# name: try-bpf
# Prints what the kernel lacks of the features that Cilium needs, one on each line.
[ -e /sys/kernel/btf/vmlinux ] || echo BTF
grep -qw bpf /proc/filesystems || echo 'the bpf system call'
# Some kernels have no list of symbols.
grep -qs __cgroup_bpf_run_filter_sock_addr /proc/kallsyms || [ ! -r /proc/kallsyms ] || echo 'BPF for control groups'
# It may be a module, so it is tried, in a temporary network namespace.
attach='tc qdisc add dev lo clsact && tc filter add dev lo ingress bpf da bytecode "1,6 0 0 0,"'
! command -v tc >/dev/null || unshare --net sh -c "$attach" >/dev/null 2>&1 || echo 'the tc classifier bpf'
