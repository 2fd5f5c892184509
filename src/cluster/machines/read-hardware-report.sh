# name: read-hardware-report
# Prints the report of the hardware probe, if there is one.
. lib/hardware-report.sh
hardware_report || true
