# device_of ADDRESS: the network device that has it.
device_of() { ip -o -4 addr show to "$1/32" | awk '{ print $2; exit }'; }
