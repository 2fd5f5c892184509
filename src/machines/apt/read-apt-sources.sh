# name: read-apt-sources
# Prints all of apt's sources, with an empty line between files.
for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources; do
  cat "$file"; echo; echo
done 2> /dev/null
