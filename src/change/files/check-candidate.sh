# name: check-candidate
# Tests a configuration file with the program that reads it, if that is installed. Arguments: the file, argv.
candidate=$1
shift
code=0
if command -v "$1" >/dev/null 2>&1; then "$@" || code=$?; fi
rm -f -- "$candidate"
exit "$code"
