# Reads lines of `id address port`, opens a TCP connection for each, and prints `id` or `id error`. One process opens
# them all: a command for each connection would take CPU time from the cluster.
use strict;
use Fcntl;
use POSIX ();
use Socket;

$| = 1;
my $TIMEOUT_TICKS = 0.9 * POSIX::sysconf(POSIX::_SC_CLK_TCK());
my ($input, %pending) = ('');

sub ticks { (POSIX::times())[0] }

sub start {
  my ($id, $address, $port) = @_;
  socket(my $socket, PF_INET, SOCK_STREAM, 0) or die "socket: $!\n";
  fcntl($socket, F_SETFL, O_NONBLOCK);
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
