#!/bin/sh
# Runs use-services.pl with the settings of the kubelet.
set -u
when=$1 target=$2 name=$3
flags=$(pgrep -oax kubelet)
config=/var/lib/kubelet/config.yaml
case $flags in *' --config'[=\ ]*) config=${flags##* --config[= ]} ;; esac
exec perl -e "$USE_SERVICES" "$when" $((3 * TIME_FACTOR)) "$target" "$name" "${config%% *}" "$flags" 53
