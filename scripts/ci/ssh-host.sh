#!/bin/sh
# Makes this disposable host a one-machine cluster over SSH, restores a backup, and removes the cluster.
# Run it as a user with sudo. Arguments: the launcher of quorate, and optionally the pod network.
set -eu
if [ "${CI-}" != true ] || [ $# = 0 ]; then
  echo 'usage: CI=true ssh-host.sh QUORATE [CNI]   (it changes the firewall and containerd of this host)' >&2
  exit 2
fi
launcher=$(realpath "$1")
steps=$(realpath "$(dirname "$0")/upstream.sh")
quorate() { "$launcher" "$@"; }
cd "$(mktemp -d)"

ssh-keygen -q -t ed25519 -N '' -f key
(umask 077 && mkdir -p ~/.ssh && cat key.pub >> ~/.ssh/authorized_keys)
# sshd ignores keys in directories that others can write to.
chmod go-w ~ ~/.ssh
sudo systemctl start ssh.service
export QUORATE_SSH_CONFIG="$PWD/ssh_config"
cat > ssh_config <<EOF
Host runner
  HostName 127.0.0.1
  User $(id -un)
  IdentityFile $PWD/key
  UserKnownHostsFile $PWD/known_hosts
EOF

# Docker on a runner drops forwarded packets.
sudo iptables -P FORWARD ACCEPT
# A cloud has no free address for a virtual IP, so the cluster gets a network of its own.
sudo ip link add runner0 type veth peer name runner1
sudo ip address add 192.0.2.11/24 dev runner0
sudo ip link set runner1 up
sudo ip link set runner0 up

quorate init --driver ssh --subnet 192.0.2.0/24 > /dev/null
version=$(awk '$1 == "kubernetesVersion:" { print $2 }' cluster.yaml)
cat > cluster.yaml <<EOF
apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: runner }
spec:
  kubernetesVersion: $version
  controlPlaneEndpoint: 192.0.2.10:6443
  allowSchedulingOnControlPlanes: true
  networking: { cni: ${2:-flannel} }
  kubelet: { evictionHard: { nodefs.available: 1Gi, imagefs.available: 1Gi } }
  machines:
    - { name: cp1, role: control-plane, address: 192.0.2.11, ssh: { host: runner } }
EOF

trap 'sh "$steps" show runner "$launcher"' EXIT
quorate up --yes
sh "$steps" restore runner "$launcher"
quorate down --yes
trap - EXIT
[ ! -e /etc/kubernetes ]
