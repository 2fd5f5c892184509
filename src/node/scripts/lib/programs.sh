# shellcheck shell=sh
# installed_programs: their paths, one on each line. They are the keys of a JSON file, which may be indented.
installed_programs() {
  grep -o '"/[^"]*"' "$BINARIES_STAMP" 2>/dev/null | tr -d '"'
}
