# name: process-signal
# A component gets $SIGNAL. KILL: the kernel resets all connections, so peers notice at once. TERM: it stops gracefully,
# and is restarted. STOP: the kernel still accepts connections, but no answer comes.
. lib/component.sh

inject() { signal "$SIGNAL" || { echo "$COMPONENT is not running" >&2; exit 1; }; }

heal() {
  [ "$SIGNAL" = STOP ] || exit 0
  if [ -e "$FAULT_DIR/replaced" ]; then signal KILL; else signal CONT; fi || true
}

# Marks the frozen component to be killed on healing, because another instance is about to take over.
replace() { touch "$FAULT_DIR/replaced"; }

. lib/fault.sh
