# Connects to the `kubernetes` Service, and resolves its name with the DNS servers that the kubelet gives to pods.
# Arguments: when to try from pods too (lib/pod-networks.pl), `always` or `fallback` (if the machine fails); seconds; the
# Service's ADDRESS:PORT and name; the kubelet's configuration file and command line; the DNS port.
# Prints `used machine|pod SERVICE DNS SERVERS` for each network.
use strict;
use Errno qw(EINPROGRESS ECONNREFUSED ENETUNREACH);
use Socket;
my ($when, $seconds, $target, $name, $config, $flags, $dns_port) = @ARGV;
my ($address, $port) = split /:/, $target;

open(my $file, '<', $config) or die "cannot read $config: $!\n";
my $yaml = do { local $/; <$file> };
my ($listed) = $flags =~ /.*--cluster-dns[= ](\S+)/;
($listed) = $yaml =~ /^clusterDNS:(.*?)(?=^[^\s-]|\z)/ms unless defined $listed;
my @servers = ($listed // '') =~ /(\d+\.\d+\.\d+\.\d+)/g;

# RFC 1035, 4.1: one question for an A record.
my $query = pack('n6', $$ & 0xffff, 0x0100, 1, 0, 0, 0) . pack('(C/a)*', split(/\./, $name)) . pack('Cnn', 0, 1, 1);
my %open;

sub note { my ($place, $what, $how) = @_; $place->{$what} = $how unless $place->{$what} eq 'ok'; }
sub failure { $_[0] == ECONNREFUSED ? 'refused' : $_[0] == ENETUNREACH ? 'no-route' : 'unreachable' }
sub start {
  my ($place, $what, $type, $ip, $to) = @_;
  my $socket = socket_in($place->{network}, PF_INET, $type) or die "cannot open a socket: $!\n";
  connect($socket, sockaddr_in($to, inet_aton($ip))) or $! == EINPROGRESS or return note($place, $what, failure($! + 0));
  send($socket, $query, 0) if $what eq 'dns';
  $open{fileno $socket} = [$place, $what, $socket];
}
sub finish {
  my ($place, $what, $socket) = @_;
  my $error = unpack('i', getsockopt($socket, SOL_SOCKET, SO_ERROR));
  return note($place, $what, failure($error)) if $error;
  return note($place, $what, 'ok') if $what eq 'service';
  recv($socket, my $response, 1500, 0);
  my $code = unpack('x3C', $response . "\0" x 4) & 15;
  my $has_address = $code == 0 && index($response, inet_aton($address), length $query) >= 0;
  note($place, $what, $has_address ? 'ok' : {2 => 'SERVFAIL', 3 => 'NXDOMAIN', 5 => 'REFUSED'}->{$code} // 'another address');
}
sub undecided { grep { "$_->{service} $_->{dns}" !~ /^(no-route |ok ok|ok none)/ } @_ }

# Each round has new ports, so that the Service may choose another endpoint. Slow responses to earlier rounds count.
my $ROUNDS = 12;
sub use_from {
  my @places = map { +{ network => $_, service => 'timeout', dns => @servers ? 'timeout' : 'none' } } @_;
  for (1 .. $ROUNDS) {
    for my $place (undecided(@places)) {
      start($place, 'service', SOCK_STREAM, $address, $port) if $place->{service} ne 'ok';
      if ($place->{dns} ne 'ok') { start($place, 'dns', SOCK_DGRAM, $_, $dns_port) for @servers; }
    }
    my $wait = $seconds / $ROUNDS;
    while ($wait > 0 && undecided(@places)) {
      my %ready = (service => '', dns => '');
      vec($ready{$open{$_}[1]}, $_, 1) = 1 for keys %open;
      (my $count, $wait) = select($ready{dns}, $ready{service}, undef, $wait);
      last if $count <= 0;
      finish(@{delete $open{$_}}) for grep { vec($ready{$open{$_}[1]}, $_, 1) } keys %open;
    }
  }
  print join("\t", 'used', $_->{network} ? 'pod' : 'machine', @$_{qw(service dns)}, join(',', @servers)), "\n" for @places;
  return grep { $_->{service} eq 'ok' && $_->{dns} eq 'ok' } @places;
}
if ($when eq 'always') { use_from(undef, pod_networks()) } else { use_from(undef) or use_from(pod_networks()) }
