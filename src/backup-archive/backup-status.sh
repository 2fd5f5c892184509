# name: backup-status
# Prints the state of the backup unit, then the record of its last run.
systemctl show "$BACKUP_SERVICE" --property=ActiveState --value
cat "$BACKUP_STATE_DIR/state.json" 2> /dev/null || true
