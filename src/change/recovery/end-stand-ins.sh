#!/bin/sh
. lib/stand-ins.sh

end_stand_ins
