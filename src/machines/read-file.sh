# name: read-file
# Prints a file in base64. test(1) cannot tell a missing file from one on a failing disk, so find(1) gives the reason.
[ ! -e "$1" ] || exec base64 -w 0 -- "$1"
reason=$(LC_ALL=C find -L "$1" -maxdepth 0 -false 2>&1)
case $reason in '' | *'No such file or directory' | *'Not a directory') exit "$NO_SUCH_FILE" ;; esac
echo "$reason" >&2
exit 1
