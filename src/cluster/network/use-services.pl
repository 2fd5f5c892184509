# Opens TCP connections and resolves names, all at once. Arguments: a label, seconds, then targets: `ADDRESS PORT`, or
# `SERVER,SERVER PORT NAME`. Prints the label, and for each target `ok`, the name's addresses, or what happened instead.
use strict;
use warnings;
use Errno qw(EINPROGRESS ECONNREFUSED ENETUNREACH);
use Socket qw(PF_INET SOCK_DGRAM SOCK_STREAM SOCK_NONBLOCK SOL_SOCKET SO_ERROR inet_aton inet_ntoa sockaddr_in);
my ($label, $seconds, @targets) = @ARGV;
my (%result, %open);

sub undecided { grep { ($result{$_} // '') !~ /^(ok|no-route|NXDOMAIN|no address|\d)/ } @_ }
sub note { $result{$_[0]} = $_[1] if undecided($_[0]) }
sub failure { $! == ECONNREFUSED ? 'refused' : $! == ENETUNREACH ? 'no-route' : 'unreachable' }
sub start {
  my ($target, $address, $port, $name) = @_;
  socket(my $socket, PF_INET, ($name ? SOCK_DGRAM : SOCK_STREAM) | SOCK_NONBLOCK, 0) or die "cannot open a socket: $!\n";
  connect($socket, sockaddr_in($port, inet_aton($address))) or $! == EINPROGRESS or return note($target, failure());
  # RFC 1035, 4.1: one question for an A record.
  send($socket, pack('n6 (C/a)*', $$ & 0xffff, 0x0100, 1, 0, 0, 0, split /\./, $name) . pack('Cnn', 0, 1, 1), 0) if $name;
  $open{fileno $socket} = [$target, $socket, $name ? 'read' : 'write'];
}
sub finish {
  my ($target, $socket, $awaited) = @_;
  return note($target, failure()) if $! = unpack('i', getsockopt($socket, SOL_SOCKET, SO_ERROR));
  return note($target, 'ok') if $awaited eq 'write';
  recv($socket, my $response, 1500, 0);
  my $code = { 2 => 'SERVFAIL', 3 => 'NXDOMAIN', 5 => 'REFUSED' }->{ unpack('x3C', $response . "\0" x 4) & 15 };
  note($target, $code // (join(',', map { inet_ntoa($_) } $response =~ /\0\x01\0\x01.{4}\0\x04(.{4})/gs) || 'no address'));
}

# Each round has new ports, so that a Service may choose another endpoint. Slow responses to earlier rounds count.
my $ROUNDS = 12;
for (1 .. $ROUNDS) {
  for my $target (undecided(@targets)) {
    my ($addresses, @rest) = split ' ', $target;
    start($target, $_, @rest) for split /,/, $addresses;
  }
  my $wait = $seconds / $ROUNDS;
  while ($wait > 0 && undecided(@targets)) {
    my %ready = (read => '', write => '');
    vec($ready{$open{$_}[2]}, $_, 1) = 1 for keys %open;
    (my $count, $wait) = select($ready{read}, $ready{write}, undef, $wait);
    last if $count <= 0;
    finish(@{delete $open{$_}}) for grep { vec($ready{$open{$_}[2]}, $_, 1) } keys %open;
  }
}
print join("\t", $label, map { $result{$_} // 'timeout' } @targets), "\n";
