# Sockets in the network namespaces of pods. A socket stays in its namespace, so one process can use several.
use strict;
use Config;
use Errno qw(EINVAL);
use Fcntl;
# By the start of Perl's name for its architecture. Adopted nodes can have any.
my %SETNS = (x86_64 => 308, 'aarch64|riscv64' => 268, arm => 375, 'ppc|powerpc' => 350, s390x => 339, 'i.86' => 346);
my ($setns) = map { $Config{archname} =~ /^($_)/ ? $SETNS{$_} : () } keys %SETNS;
open(my $own_network, '<', '/proc/self/ns/net');

# False for a file that is no namespace. Any other failure must not look like a node without pods.
sub enter {
  $setns or die "cannot enter the network of a pod on $Config{archname}\n";
  return 1 if syscall($setns, fileno $_[0], 0) == 0;
  $! == EINVAL or die "cannot enter the network of a pod: $!\n";
  return 0;
}
sub leave { enter($own_network) or die "cannot leave the network of a pod: $!\n" }

# A few, because one pod may just be ending. A pod that was killed leaves an empty file, which cannot be entered.
sub pod_networks {
  my ($wants_all) = @_;
  opendir(my $directory, '/run/netns') or return;
  my @networks;
  for my $name (sort grep { /^cni-/ } readdir $directory) {
    open(my $network, '<', "/run/netns/$name") or next;
    push @networks, $network if enter($network) && leave();
    last if @networks == 3 && !$wants_all;
  }
  return @networks;
}

# A socket that does not block, or nothing. Without a network, it is the machine's.
sub socket_in {
  my ($network, $family, $type) = @_;
  return if $network && !enter($network);
  my $is_open = socket(my $socket, $family, $type, 0);
  leave() if $network;
  return $is_open && fcntl($socket, F_SETFL, O_NONBLOCK) && $socket;
}
