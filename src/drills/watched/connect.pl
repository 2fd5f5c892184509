# Reads lines of `id address port`, opens a TCP connection for each, and prints `id` or `id error`. One process opens
# them all: a command for each connection would take CPU time from the cluster.
# For `id address port keep`, it prints `id` and the state of connections that it keeps open (watched/kept.ts).
# Arguments: seconds after which one counts as hung, and the address of the pod in whose network it runs.
use strict;
use warnings;
use Fcntl;
use POSIX ();
use Socket qw(:DEFAULT IPPROTO_TCP TCP_INFO TCP_KEEPIDLE TCP_KEEPINTVL TCP_KEEPCNT);

$| = 1;
my $TIMEOUT_TICKS = 0.9 * POSIX::sysconf(POSIX::_SC_CLK_TCK());
my ($input, %pending, %kept) = ('');
my ($hung_seconds, $pod) = @ARGV;
# Each reaches an endpoint at random. More would take slots from the application's own clients.
my $KEPT = 4;

sub ticks { (POSIX::times())[0] }

sub new_socket {
  socket(my $socket, PF_INET, SOCK_STREAM, 0) or die "socket: $!\n";
  fcntl($socket, F_SETFL, O_NONBLOCK);
  return $socket;
}

# Keepalive has no values of its own, as in libpq.
sub reopen {
  my ($slot, $to, $socket) = (@_, new_socket());
  setsockopt($socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  %$slot = $pod && (connect($socket, $to) || $! == POSIX::EINPROGRESS()) ? (socket => $socket) : ();
  return 'closed';
}

sub state_of {
  my ($slot, $to) = @_;
  my $socket = $slot->{socket} or return reopen($slot, $to);
  # tcpi_state, tcpi_probes and tcpi_last_ack_recv of linux/tcp.h. State 1 is established.
  my ($state, $probes, $quiet_ms) = unpack 'C x2 C @56 L', getsockopt($socket, IPPROTO_TCP, TCP_INFO);
  my $is_quiet = $quiet_ms > 1000 * $hung_seconds;
  if ($state == 1) {
    $slot->{was_open} = 1;
    recv($socket, my $greeting, 65536, 0);
    if ($slot->{is_tested} && !$is_quiet) { reopen($slot, $to); return 'open' }
    # The kernel's own keepalive would begin after two hours.
    if ($is_quiet && !$slot->{is_tested}++) {
      setsockopt($socket, IPPROTO_TCP, $_->[0], $_->[1]) for [TCP_KEEPINTVL, 1], [TCP_KEEPCNT, 5], [TCP_KEEPIDLE, 1];
    }
    return $probes > 1 ? 'waiting' : 'open';
  }
  my $error = unpack 'i', getsockopt($socket, SOL_SOCKET, SO_ERROR);
  my ($was_open, $is_tested) = @$slot{qw(was_open is_tested)};
  reopen($slot, $to);
  return 'closed' unless $was_open;
  # Servers close or reset idle connections, and a client learns that at once.
  return 'open' if $error == 0 || $error == POSIX::EPIPE() || $error == POSIX::ECONNRESET() && !$probes && !$is_tested;
  return $is_tested ? 'hung' : 'failed';
}

sub keep {
  my ($id, $address, $port) = @_;
  my $slots = $kept{"$address $port"} //= [map { {} } 1 .. $KEPT];
  my %seen = map { state_of($_, pack_sockaddr_in($port, inet_aton($address))) => 1 } @$slots;
  print "$id ", (grep { $seen{$_} } qw(hung failed waiting open closed))[0], "\n";
}

sub start {
  my ($id, $address, $port, $keeps) = @_;
  return keep(@_) if $keeps;
  my $socket = new_socket();
  my $started = connect($socket, pack_sockaddr_in($port, inet_aton($address))) || $! == POSIX::EINPROGRESS();
  if ($started) { $pending{$id} = [$socket, ticks() + $TIMEOUT_TICKS] } else { print "$id $!\n" }
}

for (;;) {
  my ($readable, $writable) = ('', '');
  vec($readable, 0, 1) = 1;
  vec($writable, fileno $_->[0], 1) = 1 for values %pending;
  my $now = ticks();
  next if select($readable, $writable, undef, %pending ? 0.05 : undef) < 0;
  for my $id (keys %pending) {
    my ($socket, $deadline) = @{ $pending{$id} };
    if (vec($writable, fileno $socket, 1)) {
      $! = unpack 'i', getsockopt($socket, SOL_SOCKET, SO_ERROR);
      print $! ? "$id $!\n" : "$id\n";
    } elsif ($now >= $deadline) {
      print "$id Connection timed out\n";
    } else {
      next;
    }
    delete $pending{$id};
  }
  next unless vec($readable, 0, 1);
  sysread(STDIN, $input, 65536, length $input) or exit;
  start(split ' ', $1) while $input =~ s/^(.*)\n//;
}
