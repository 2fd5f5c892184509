# shellcheck shell=sh
# installed_programs: their paths, one on each line. They are the keys of a JSON file, which may be indented.
installed_programs() {
  awk -v RS='"' '/^\//' "$BINARIES_STAMP" 2>/dev/null || true
}
