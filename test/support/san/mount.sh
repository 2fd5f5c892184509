#!/bin/sh
# The mounts of the test CSI driver, on a host. Arguments: a verb, the mount point, then the staged directory for
# `publish`, or for `stage` MAJOR:MINOR and a file to create at shutdown.
set -eu
case $1 in
  stage)
    ! mountpoint -q "$2" || exit 0
    systemctl is-active --quiet san-shutdown ||
      systemd-run --quiet --unit san-shutdown --remain-after-exit --property "ExecStop=/usr/bin/touch $4" true
    [ -b "/dev/san-$3" ] || mknod "/dev/san-$3" b "${3%:*}" "${3#*:}"
    mount -t ext4 -o noinit_itable,nobarrier "/dev/san-$3" "$2"
    chmod a+rwx "$2"
    ;;
  publish)
    mountpoint "$3" >&2
    mkdir -p "$2"
    mountpoint -q "$2" || mount --bind "$3" "$2"
    ;;
  unmount)
    ! mountpoint -q "$2" || umount "$2"
    ;;
esac
