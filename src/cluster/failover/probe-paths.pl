# Probes paths from this machine, all at once. Arguments: seconds, this machine's address, a token for this run, then
# targets: `HOST PORT`, `HOST PORT LABEL` or `ADDRESS vrrp`. Prints
# `reached|refused|rejected|silent<TAB>TARGET` for each probe. A closed port refuses, and a firewall rejects by ICMP.
# A VRRP target must run this at the same time: `reached` means that its packets arrive here.
use strict;
use warnings;
use Errno qw(EINPROGRESS ECONNREFUSED);
use Socket;
my ($seconds, $own, $token, @targets) = @ARGV;
my ($IP_RECVERR, $MSG_ERRQUEUE) = (11, 0x2000);
my (%connecting, %unheard, $raw);
# Another probe may write to the same pipe.
$| = 1;

sub report {
  my ($target, $error, $is_icmp) = @_;
  print $error == 0 ? 'reached' : $error != ECONNREFUSED ? 'silent' : $is_icmp ? 'rejected' : 'refused', "\t$target\n";
}
sub uptime { open(my $file, '<', '/proc/uptime') or die "cannot read /proc/uptime: $!\n"; (split ' ', <$file>)[0] }

my @peers = map { /^(\S+) vrrp$/ } @targets;
@peers = () unless @peers && socket($raw, PF_INET, SOCK_RAW, 112) && bind($raw, sockaddr_in(0, inet_aton($own)));
$unheard{$_} = 1 for @peers;
# No virtual router has the ID 0 (RFC 5798, 6.1), so keepalived ignores these packets.
sub advertise { send($raw, pack('C4 n2', 0x31, 0, 1, 0, 100, 0) . $token, 0, sockaddr_in(0, inet_aton($_))) for @peers }
setsockopt($raw, Socket::IPPROTO_IP(), Socket::IP_TTL(), 255) if @peers;

for my $target (grep { !/ vrrp$/ } @targets) {
  my ($host, $port) = split ' ', $target;
  my ($error, @found) = Socket::getaddrinfo($host, $port, { socktype => SOCK_STREAM });
  if ($error) { report($target, -1); next }
  # A name with both families: members listen on the machine's IPv4 address.
  my ($place) = sort { $a->{family} <=> $b->{family} } @found;
  socket(my $socket, $place->{family}, SOCK_STREAM | Socket::SOCK_NONBLOCK(), 0) or next;
  setsockopt($socket, Socket::IPPROTO_IP(), $IP_RECVERR, 1);
  if (connect($socket, $place->{addr}) or $! == EINPROGRESS) { $connecting{fileno $socket} = [$target, $socket] }
  else { report($target, $! + 0) }
}

my ($end, $next) = (uptime() + $seconds, 0);
while (%connecting || %unheard) {
  my $now = uptime();
  if ($now >= $next) { advertise(); $next = $now + 0.1 }
  my ($readable, $writable) = ('', '');
  vec($readable, fileno $raw, 1) = 1 if @peers;
  vec($writable, $_, 1) = 1 for keys %connecting;
  next if select($readable, $writable, undef, 0.1) < 0;
  for my $number (grep { vec($writable, $_, 1) } keys %connecting) {
    my ($target, $socket) = @{ delete $connecting{$number} };
    my $error = unpack('i', getsockopt($socket, SOL_SOCKET, SO_ERROR));
    report($target, $error, defined recv($socket, my $quoted, 64, $MSG_ERRQUEUE));
  }
  while (@peers && (my $sender = recv($raw, my $packet, 256, MSG_DONTWAIT))) {
    my $address = inet_ntoa((sockaddr_in($sender))[1]);
    report("$address vrrp", 0) if index($packet, $token) >= 0 && delete $unheard{$address};
  }
  last if $now > $end;
}
# A peer that started later has missed the earlier packets.
advertise() for 1 .. 2;
report($_, -1) for map({ $_->[0] } values %connecting), map { "$_ vrrp" } keys %unheard;
