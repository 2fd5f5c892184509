# name: cpu-hog
. lib/load.sh

inject() { start_loops "$LOOPS" :; }

heal() { end_loops; }

. lib/fault.sh
