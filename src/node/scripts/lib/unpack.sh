. lib/sync.sh

# unpack_files ARCHIVE: replaces files below the working directory. After a power cut, each one is old or new.
unpack_files() {
  # The kubelet ignores manifests whose names start with a dot.
  tar -xf "$1" --transform 's,[^/]*$,.quorate-&,S'
  tar -tf "$1" | sort -u | while IFS= read -r path; do
    temporary=${path%/*}/.quorate-${path##*/}
    [ -L "$temporary" ] || sync -d -- "$temporary"
    mv -fT -- "$temporary" "$path"
    sync_directories "${path%/*}"
  done
}
