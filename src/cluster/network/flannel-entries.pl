# Compares the kernel's entries for flannel's tunnels. Arguments: the FNV-1a hash of the lines `SUBNET MAC ADDRESS` of
# all nodes, sorted; this node's subnet; then what ask-by-arp.pl takes. If they differ, it prints an
# `entry SUBNET MAC ADDRESS` for each node that the kernel here knows.
use strict;
use warnings;
use Socket;
# Another probe writes to the same pipe.
$| = 1;
my ($wanted, $subnet) = splice @ARGV, 0, 2;
my ($vxlan) = @ARGV;
# linux/if_arp.h
my $ATF_PERM = 4;

sub rows { open(my $file, '<', "/proc/net/$_[0]") or die "cannot read /proc/net/$_[0]: $!\n"; map { [split] } <$file> }
my %mac = map { $_->[5] eq $vxlan && hex($_->[2]) & $ATF_PERM ? @$_[0, 3] : () } rows('arp');
my %destination = qx(bridge fdb show dev $vxlan) =~ /^(\S+) dst (\S+)/gm;
# With this node's own line, all nodes have the same hash.
my @entries = join ' ', $subnet, qx(ip -d -o link show dev $vxlan) =~ / link\/ether (\S+).* local (\S+)/;
for my $route (grep { $_->[0] eq $vxlan && hex $_->[2] } rows('route')) {
  my ($network, $gateway, $mask) = map { pack 'L', hex } @$route[1, 2, 7];
  my $mac = $mac{ inet_ntoa($gateway) } // '';
  push @entries, join ' ', inet_ntoa($network) . '/' . unpack('%32b*', $mask), $mac, $destination{$mac} // '';
}

my $hash = 0x811c9dc5;
$hash = ($hash ^ $_) * 0x01000193 & 0xffffffff for unpack 'C*', join "\n", sort @entries;
print join("\t", 'entry', split / /) . "\n" for $hash == $wanted ? () : @entries;
