# Probes other nodes with ARP through a VXLAN device. Arguments: the device, then ADDRESS/MAC of each node. The
# kernel of a node answers ARP whatever its firewall does to IP packets, so silence means that the tunnel is broken.
# Prints `tunnel ADDRESS reached|small|silent`; small: an answer came to a small packet only.
# With plain addresses as arguments it asks the whole link, and prints `owner ADDRESS MAC` for each answer.
use strict;
use warnings;
use Socket;
my ($device, @nodes) = @ARGV;
# linux/if_packet.h, linux/if_ether.h and asm-generic/socket.h; Perl has no names for them.
my ($AF_PACKET, $ETH_P_ARP, $SO_BINDTODEVICE) = (17, 0x0806, 25);
my $is_broadcast = grep { !m{/} } @nodes;

sub give_up { $is_broadcast ? die "cannot send ARP requests on $device: $!\n" : exit }
sub property {
  open(my $file, '<', "/sys/class/net/$device/$_[0]") or give_up();
  chomp(my $line = <$file>);
  return $line;
}
sub hardware { pack('C6', map { hex } split(/:/, $_[0])) }
# struct sockaddr_ll
sub place { pack('SniSCCa8', $AF_PACKET, $ETH_P_ARP, $_[0], 0, 0, 6, $_[1]) }

# Only Ethernet has this kind of ARP.
exit if property('type') != 1;
my ($index, $mtu, $own) = (property('ifindex'), property('mtu'), hardware(property('address')));
socket(my $socket, $AF_PACKET, SOCK_DGRAM, unpack('S', pack('n', $ETH_P_ARP))) or give_up();
bind($socket, place($index, '')) or give_up();
my %silent;
for (@nodes) {
  my ($address, $mac) = split('/');
  $silent{inet_aton($address)} = [$address, hardware($mac // 'ff:ff:ff:ff:ff:ff')];
}

# This machine's address on the way to another one. Nothing is sent.
sub source {
  socket(my $route, AF_INET, SOCK_DGRAM, 0) or give_up();
  setsockopt($route, SOL_SOCKET, $SO_BINDTODEVICE, $device) or give_up();
  connect($route, sockaddr_in(9, $_[0])) or give_up();
  my $ip = (sockaddr_in(getsockname($route)))[1];
  return $ip eq $_[0] ? () : $ip;
}

# dhcpcd takes a broadcast without a sender's address (RFC 5227) for a conflict, and gives up the host's address.
# In a tunnel the request has none, because then no setting for ARP forbids the answer.
my ($source) = $is_broadcast ? map { source($_) } keys %silent : '';
exit if !defined $source;
delete $silent{$source};

sub ask {
  my ($size, $seconds) = @_;
  my $sent = 0;
  for my $ip (keys %silent) {
    # Switches with ARP inspection may shut a port down above 15 packets a second, and two machines ask at once.
    sleep 1 if $is_broadcast && $sent > 0 && $sent % 7 == 0;
    $sent++;
    my $mac = $silent{$ip}[1];
    my $request = pack('nnCCna6a4a6a4', 1, 0x0800, 6, 4, 1, $own, $source, $mac, $ip);
    send($socket, $request . "\0" x ($size - length $request), 0, place($index, $mac));
  }
  while (%silent && $seconds > 0) {
    my $ready = '';
    vec($ready, fileno $socket, 1) = 1;
    (my $count, $seconds) = select($ready, undef, undef, $seconds);
    last if $count <= 0;
    recv($socket, my $answer, 2000, 0);
    my ($operation, $sender, $ip) = (unpack('nnCCna6a4', $answer))[4, 5, 6];
    if ($is_broadcast) {
      my $mac = join(':', unpack('(H2)6', $sender));
      print join("\t", 'owner', inet_ntoa($ip), $mac), "\n" if $operation == 2 && $silent{$ip};
      next;
    }
    my $node = $operation == 2 ? delete $silent{$ip} : undef;
    print join("\t", 'tunnel', $node->[0], $size == $mtu ? 'reached' : 'small'), "\n" if $node;
  }
}

if ($is_broadcast) {
  ask(28, 0.5);
  exit;
}

# A tunnel that loses large packets lets pods connect, and then hang.
ask($mtu, $_) for 0.5, 1, 1;
ask(28, $_) for 0.5, 1;
print join("\t", 'tunnel', $_->[0], 'silent'), "\n" for values %silent;
