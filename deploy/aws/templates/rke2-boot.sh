#!/bin/sh
# Installs RKE2 on a new machine, and starts or joins the cluster. systemd repeats it until it succeeds, also after a
# reboot. Its settings are in /etc/default/rke2-boot.
set -eu
config=/etc/rancher/rke2
new_cluster=$config/config.yaml.d/new-cluster.yaml
service=rke2-$TYPE
# Seconds. A turn expires unless its holder renews it.
deadline=900
turn_length=300

fail() {
  echo "$*" >&2
  exit 1
}

now() { date +%s; }

# Arguments: the condition in words, then the command that checks it.
wait_until() {
  condition=$1
  shift
  echo "waiting until $condition"
  end=$(($(now) + deadline))
  until "$@"; do
    [ "$(now)" -lt "$end" ] || fail "timed out waiting until $condition"
    sleep 5
  done
}

call() { aws --output text --cli-connect-timeout 10 --cli-read-timeout 20 "$@"; }
table() { call dynamodb "$@" --table-name "$TABLE"; }

# The CA is not known yet, and these requests carry no secret. The API server responds with 401.
supervisor_responds() { curl -fsk -m 5 -o /dev/null "https://$ENDPOINT:9345/ping"; }
api_responds() { curl -sk -m 5 -o /dev/null "https://$ENDPOINT:6443/readyz"; }

# The data disk outlives its instance, so a new machine can be an etcd member already.
is_member() { [ "$TYPE" = server ] && [ -d "$DATA_DISK/etcd/member/wal" ]; }

mount_data_disk() {
  mountpoint -q "$DATA_DISK" || systemctl start "$(systemd-escape --path --suffix=mount "$DATA_DISK")"
}

install_rke2() {
  if ! command -v aws > /dev/null || ! command -v curl > /dev/null; then
    apt-get update
    DEBIAN_FRONTEND=noninteractive apt-get install --yes awscli curl
  fi
  curl -fsSL -m 120 -o "$RUNTIME_DIRECTORY/install.sh" https://get.rke2.io
  INSTALL_RKE2_VERSION=$RKE2_VERSION INSTALL_RKE2_TYPE=$TYPE INSTALL_RKE2_METHOD=tar INSTALL_RKE2_TAR_PREFIX=/usr/local \
    timeout "$deadline" sh "$RUNTIME_DIRECTORY/install.sh"
  if [ "$PROFILE" = cis ]; then
    [ "$TYPE" = agent ] || id etcd > /dev/null 2>&1 || useradd -r -c 'etcd user' -s /sbin/nologin -M etcd -U
    cp -f /usr/local/share/rke2/rke2-cis-sysctl.conf /etc/sysctl.d/60-rke2-cis.conf
    systemctl restart systemd-sysctl
  fi
}

# Records a step once its files would survive a power cut.
mark() {
  sync -f /etc /usr/local
  touch "$STATE_DIRECTORY/$1"
  sync -f "$STATE_DIRECTORY"
}

count_versions() { call secretsmanager list-secret-version-ids --secret-id "$1" --query 'length(Versions)'; }

create_token() {
  versions=$(count_versions "$1")
  [ "$versions" = 0 ] || return 0
  od -An -N32 -tx1 /dev/urandom | tr -d ' \n' > "$RUNTIME_DIRECTORY/token"
  # AWS refuses a second value for the same version ID.
  call secretsmanager put-secret-value --secret-id "$1" --secret-string "file://$RUNTIME_DIRECTORY/token" \
    --client-request-token created-by-the-first-server-of-rke2 > /dev/null
}

fetch_token() {
  call secretsmanager get-secret-value --secret-id "$1" --query SecretString > "$RUNTIME_DIRECTORY/token"
  install -m 600 "$RUNTIME_DIRECTORY/token" "$config/$2"
}

fetch_tokens() {
  if [ "$TYPE" = agent ]; then
    fetch_token "$AGENT_SECRET" token
    return
  fi
  fetch_token "$SERVER_SECRET" token
  fetch_token "$AGENT_SECRET" agent-token
  # RKE2 refuses a known node name with another password, so a server's next instance needs the same one.
  if [ ! -s /etc/rancher/node/password ]; then
    echo "$NODE" | cat "$config/token" - | sha256sum | cut -c 1-32 > "$RUNTIME_DIRECTORY/password"
    mkdir -p /etc/rancher/node
    install -m 600 "$RUNTIME_DIRECTORY/password" /etc/rancher/node/password
  fi
}

# Prints None, starting or started.
read_phase() { table get-item --consistent-read --key '{"id":{"S":"cluster"}}' --query Item.phase.S; }

# Nothing changes the phase once it is "started".
write_phase() {
  table put-item --item '{"id":{"S":"cluster"},"phase":{"S":"'"$1"'"}}' \
    --condition-expression 'attribute_not_exists(id) OR phase = :starting' \
    --expression-attribute-values '{":starting":{"S":"starting"}}'
}

# No machine joins during "starting", so the first server can begin again without leaving a second cluster.
has_started() { phase=$(read_phase) && [ "$phase" != starting ]; }

may_start_cluster() {
  [ "$NODE" = "$FIRST_SERVER" ] || return 1
  phase=$(read_phase) || fail "cannot read the table $TABLE, which says whether the cluster exists"
  case $phase in
    starting) is_member || ! supervisor_responds ;;
    None)
      # A token, etcd's data or a running server prove a cluster whose record was deleted.
      versions=$(count_versions "$SERVER_SECRET") || fail "cannot read the secret $SERVER_SECRET"
      [ "$versions" = 0 ] && ! is_member && ! supervisor_responds
      ;;
    *) return 1 ;;
  esac
}

# Takes the turn to join etcd, or renews it.
take_turn() {
  renewed=$(now)
  table put-item \
    --item '{"id":{"S":"turn"},"holder":{"S":"'"$NODE"'"},"expires":{"N":"'$((renewed + turn_length))'"}}' \
    --condition-expression 'attribute_not_exists(id) OR holder = :node OR expires < :now' \
    --expression-attribute-values '{":node":{"S":"'"$NODE"'"},":now":{"N":"'"$renewed"'"}}'
}

release_turn() {
  table delete-item --key '{"id":{"S":"turn"}}' --condition-expression 'holder = :node' \
    --expression-attribute-values '{":node":{"S":"'"$NODE"'"}}' 2> /dev/null || true
}

# A server's unit becomes active when its etcd member and its API server are ready.
is_ready() {
  systemctl is-active --quiet "$service" && return
  if [ -n "${renewed:-}" ] && [ $(($(now) - renewed)) -ge 60 ]; then
    take_turn || is_member || fail 'cannot renew the turn to join'
  fi
  return 1
}

start_rke2() {
  systemctl start --no-block "$service"
  wait_until "$service is ready (journalctl -u $service)" is_ready
}

start_cluster() {
  echo 'starting a new cluster'
  write_phase starting
  create_token "$SERVER_SECRET"
  create_token "$AGENT_SECRET"
  fetch_tokens
  echo 'server: ""' > "$new_cluster"
  start_rke2
  rm "$new_cluster"
  sync -f "$config" "$DATA_DISK"
  write_phase started
}

# A member does not wait: the other servers may need it for their quorum.
resume_member() {
  fetch_tokens
  take_turn || true
  start_rke2
}

join_cluster() {
  # If all servers are lost, the restore of a snapshot needs the tokens.
  [ "${phase:-}" != started ] || fetch_tokens
  wait_until "$ENDPOINT responds on port 9345" supervisor_responds
  wait_until "$FIRST_SERVER has started the cluster" has_started
  fetch_tokens
  if [ "$TYPE" = server ]; then
    wait_until 'no other server is joining' take_turn
  else
    wait_until "$ENDPOINT responds on port 6443" api_responds
  fi
  start_rke2
}

# RKE2 would keep trying to join during the turn of another server.
clean_up() {
  rm -f "$new_cluster"
  [ "$TYPE" = server ] || return 0
  is_member || systemctl stop "$service"
  [ -z "${renewed:-}" ] || release_turn
}

[ ! -e "$STATE_DIRECTORY/done" ] || exit 0
if [ ! -e "$STATE_DIRECTORY/installed" ]; then
  install_rke2
  mark installed
fi
[ "$TYPE" = agent ] || wait_until "the data disk is mounted at $DATA_DISK" mount_data_disk
clean_up
trap clean_up EXIT
if may_start_cluster; then
  start_cluster
elif is_member; then
  resume_member
else
  join_cluster
fi
# Only now: before, a reboot must not start RKE2 out of turn.
systemctl enable "$service"
trap - EXIT
[ -z "${renewed:-}" ] || release_turn
mark 'done'
echo "$NODE is a node of the cluster"
