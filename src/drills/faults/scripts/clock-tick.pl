# Prints by how many microseconds each tick moves the clock. Arguments: `uname -m`, and a new value to set.
# No command for adjtimex(2) is on every host. The field is at byte 88 of struct timex's 208 (64 bits).
use strict;
use warnings;
my ($machine, $tick) = @ARGV;
my $number = { x86_64 => 159, aarch64 => 171 }->{$machine} or exit 1;
my $timex = defined $tick ? pack('L @88 q @208', 0x4000, $tick) : "\0" x 208;
exit 1 if syscall($number, $timex) < 0;
print unpack('@88 q', $timex), "\n";
