# Sends and receives packets that get no response, so both ends run this at once. Arguments: seconds, this machine's
# address, a token for this run, then targets: `to|from ADDRESS UDP_PORT|vrrp`. Prints `sent|reached|silent<TAB>TARGET`.
use strict;
use warnings;
use Socket;
my ($seconds, $own, $token, @targets) = @ARGV;
my (%sockets, %state);

sub uptime { open(my $file, '<', '/proc/uptime') or die "cannot read /proc/uptime: $!\n"; (split ' ', <$file>)[0] }
sub place { scalar sockaddr_in($_[1] eq 'vrrp' ? 0 : $_[1], inet_aton($_[0])) }
sub socket_at {
  my ($port) = @_;
  return $sockets{$port} if $sockets{$port};
  socket(my $socket, PF_INET, $port eq 'vrrp' ? SOCK_RAW : SOCK_DGRAM, $port eq 'vrrp' ? 112 : 0) or return;
  bind($socket, place($own, $port)) or return;
  setsockopt($socket, Socket::IPPROTO_IP(), Socket::IP_TTL(), 255);
  return $sockets{$port} = $socket;
}

for (@targets) { $state{$_} = 'silent' if /^from \S+ (\S+)$/ && socket_at("$1") }
# No virtual router has the ID 0 (RFC 5798, 6.1), so keepalived ignores it. NAT may change the source address.
my $packet = pack('C4 n2', 0x31, 0, 1, 0, 100, 0) . "$token $own";
my $end = uptime() + $seconds;
while (uptime() < $end) {
  for my $target (@targets) {
    my ($address, $port) = $target =~ /^to (\S+) (\S+)$/ or next;
    # From the same port, a stateful firewall would take the peer's packets for replies.
    my $socket = socket_at($port eq 'vrrp' ? $port : 0) or next;
    send($socket, $packet, MSG_DONTWAIT, place($address, $port));
    $state{$target} = 'sent';
  }
  select(undef, undef, undef, 0.1);
  for my $port (keys %sockets) {
    while (recv($sockets{$port}, my $received, 256, MSG_DONTWAIT)) {
      $state{"from $1 $port"} = 'reached' if $received =~ /\Q$token\E ([0-9.]+)$/;
    }
  }
}
print "$state{$_}\t$_\n" for keys %state;
