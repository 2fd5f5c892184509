# name: certificate-expired
# A component serves with expired certificates. $PAIRS: paths without .crt and .key.
. lib/component.sh

# Restarts the component, which would otherwise reload its certificates only some time later.
restart() {
  # etcd reads copies of the certificates.
  if [ "$COMPONENT" = etcd ] && [ -x "$PREPARE_ETCD_PATH" ]; then "$PREPARE_ETCD_PATH" etcd etcd; fi
  signal TERM || true
}

inject() {
  for pair in $PAIRS; do
    for end in crt key; do cp -p "$pair.$end" "$FAULT_DIR/good-${pair##*/}.$end"; done
  done
  for pair in $PAIRS; do
    for end in crt key; do cp "$FAULT_DIR/expired-${pair##*/}.$end" "$pair.$end"; done
  done
  restart
}

# Restores a certificate only if the expired one is still there: it may have been renewed. The certificate is restored
# last, because it shows whether there is anything to heal.
heal() {
  healed=
  for pair in $PAIRS; do
    cmp -s "$FAULT_DIR/expired-${pair##*/}.crt" "$pair.crt" || continue
    for end in key crt; do cp -p "$FAULT_DIR/good-${pair##*/}.$end" "$pair.$end"; done
    healed=yes
  done
  [ -z "$healed" ] || restart
}

. lib/fault.sh
