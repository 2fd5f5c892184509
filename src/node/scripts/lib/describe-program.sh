# describe_program NAME [PATH]: prints `program NAME PATH VERSION MANAGER PACKAGE PACKAGE_VERSION HOLD`, separated by
# tabs, if it is installed. Only Kubernetes and etcd have a VERSION.
describe_program() (
  PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/opt/bin
  path=${2:-$(command -v "$1")} version='' package=''
  [ -f "$path" ] || exit 0
  case $1 in
    kubelet | etcd) version=$("$path" --version) ;;
    kubectl) version=$("$path" version --client) ;;
    kubeadm) version=$("$path" version -o short) ;;
  esac
  version=$(printf '%s\n' "$version" | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)
  name=$(dpkg-query -S "$path" "${path#/usr}" "/usr$path" 2>/dev/null | sed -n '/^diversion/d; s/[:,].*//p' | head -n 1)
  if [ -n "$name" ]; then
    package=$(dpkg-query -W -f='dpkg\t${Package}\t${Version}\t${db:Status-Want}' "$name")
  else
    package=$(rpm -qf --qf 'rpm\t%{NAME}\t%{VERSION}-%{RELEASE}' "$path" 2>/dev/null) || package=
  fi
  printf 'program\t%s\t%s\t%s\t%s\n' "$1" "$path" "$version" "$package"
)
