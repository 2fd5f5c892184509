# Connects to the `kubernetes` Service, and resolves its name with the DNS servers that the kubelet gives to pods.
# Arguments: a word for the origin, seconds, the Service's ADDRESS:PORT and name, the kubelet's configuration file and
# command line, the DNS port. Prints `used ORIGIN SERVICE DNS SERVERS`; exits with 0 if SERVICE and DNS are both `ok`.
use strict;
use Errno qw(EINPROGRESS ECONNREFUSED ENETUNREACH);
use Fcntl;
use Socket;
my ($origin, $seconds, $target, $name, $config, $flags, $dns_port) = @ARGV;
my ($address, $port) = split /:/, $target;

open(my $file, '<', $config) or die "cannot read $config: $!\n";
my $yaml = do { local $/; <$file> };
my ($listed) = $flags =~ /.*--cluster-dns[= ](\S+)/;
($listed) = $yaml =~ /^clusterDNS:(.*?)(?=^[^\s-]|\z)/ms unless defined $listed;
my @servers = ($listed // '') =~ /(\d+\.\d+\.\d+\.\d+)/g;

# RFC 1035, 4.1: one question for an A record.
my $query = pack('n6', $$ & 0xffff, 0x0100, 1, 0, 0, 0) . pack('(C/a)*', split(/\./, $name)) . pack('Cnn', 0, 1, 1);
my %result = (service => 'timeout', dns => @servers ? 'timeout' : 'none');
my %open;

sub note { my ($what, $how) = @_; $result{$what} = $how unless $result{$what} eq 'ok'; }
sub failure { $_[0] == ECONNREFUSED ? 'refused' : $_[0] == ENETUNREACH ? 'no-route' : 'unreachable' }
sub start {
  my ($what, $type, $ip, $to) = @_;
  socket(my $socket, PF_INET, $type, 0) or die "cannot open a socket: $!\n";
  fcntl($socket, F_SETFL, O_NONBLOCK);
  connect($socket, sockaddr_in($to, inet_aton($ip))) or $! == EINPROGRESS or return note($what, failure($! + 0));
  send($socket, $query, 0) if $what eq 'dns';
  $open{fileno $socket} = [$what, $socket];
}
sub finish {
  my ($what, $socket) = @_;
  my $error = unpack('i', getsockopt($socket, SOL_SOCKET, SO_ERROR));
  return note($what, failure($error)) if $error;
  return note($what, 'ok') if $what eq 'service';
  recv($socket, my $response, 1500, 0);
  my $code = unpack('x3C', $response . "\0" x 4) & 15;
  my $has_address = $code == 0 && index($response, inet_aton($address), length $query) >= 0;
  note($what, $has_address ? 'ok' : {2 => 'SERVFAIL', 3 => 'NXDOMAIN', 5 => 'REFUSED'}->{$code} // 'another address');
}
sub is_done { $result{service} eq 'ok' && $result{dns} =~ /^(ok|none)$/ }

# Each round has new ports, so that the Service may choose another endpoint. Slow responses to earlier rounds count.
my $ROUND = 0.25;
for (my $left = $seconds; $left > 0 && !is_done(); $left -= $ROUND) {
  start('service', SOCK_STREAM, $address, $port) if $result{service} ne 'ok';
  if ($result{dns} ne 'ok') { start('dns', SOCK_DGRAM, $_, $dns_port) for @servers; }
  last if $result{service} eq 'no-route';
  my $wait = $ROUND;
  while ($wait > 0 && !is_done()) {
    my %ready = (service => '', dns => '');
    vec($ready{$open{$_}[0]}, $_, 1) = 1 for keys %open;
    (my $count, $wait) = select($ready{dns}, $ready{service}, undef, $wait);
    last if $count <= 0;
    finish(@{delete $open{$_}}) for grep { vec($ready{$open{$_}[0]}, $_, 1) } keys %open;
  }
}
print join("\t", 'used', $origin, $result{service}, $result{dns}, join(',', @servers)), "\n";
exit($result{service} eq 'ok' && $result{dns} eq 'ok' ? 0 : 1);
