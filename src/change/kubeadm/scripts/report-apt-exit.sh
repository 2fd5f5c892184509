# name: report-apt-exit
# Runs its arguments, and prints a failure instead of returning it.
"$@" || echo "apt exited with $?"
