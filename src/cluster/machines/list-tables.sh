#!/bin/sh
# Prints the sections about nftables for the awk of facts.sh. The list of tables is last, so a timeout leaves it unread.
for file in "$LOADED_TABLES_DIR"/*; do
  [ -s "$file" ] || continue
  table=${file##*/}
  # The set of the retry table changes with every connection.
  case $table in *_retry) listing=-st ;; *) listing=-s ;; esac
  echo @rules
  nft "$listing" list table "${table%%-*}" "${table#*-}"
  echo "@compare $file ${table%%-*} ${table#*-}"
done
echo @proxy
nft -t list chain ip kube-proxy services
echo @table
# This names empty tables too. `list tables` would fetch every rule from the kernel.
exec nft list chains
