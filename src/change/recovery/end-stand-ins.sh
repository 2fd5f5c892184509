# name: end-stand-ins
. lib/stand-ins.sh

end_stand_ins
