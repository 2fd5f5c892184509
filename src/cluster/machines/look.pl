# Preflight checks of a host: which targets it reaches, what uses its ports, how fast its disk is. Perl can
# wait for many connections at once, and perl-base is on every Debian and Ubuntu. Arguments: ports, targets (both
# separated by spaces), milliseconds for the disk, kernel modules, try-bpf.sh where Cilium runs, and time-writes.sh.
use strict;
use warnings;
use Errno qw(EINPROGRESS ECONNREFUSED);
use Fcntl;
use Socket;
my ($ports, $targets, $disk_ms, $modules, $try_bpf, $time_writes) = @ARGV;
$| = 1;

sub lines { open(my $file, '<', $_[0]) or return; return <$file>; }
sub output_of { open(my $pipe, '-|', 'sh', '-c', @_) or return; return <$pipe>; }
sub say_fields { print join("\t", @_), "\n"; }

for my $path ('/etc/resolv.conf', '/run/systemd/resolve/resolv.conf') {
  my @servers = map { /^\s*nameserver\s+(\S+)/ ? $1 : () } lines($path);
  say_fields('resolver', $path, @servers) if -e $path;
}

say_fields('firewall', 'ufw') if grep { /^ENABLED=yes/i } lines('/etc/ufw/ufw.conf');
my ($table, $hook) = ('', '');
for (qx(nft list chains 2>/dev/null)) {
  $table = $1 if /^table (.+) \{/;
  say_fields('firewall', 'firewalld') if /^table \S+ firewalld /;
  say_fields('drop', $1, $table) if /hook (input|forward) .*policy drop/ && $table !~ /^inet quorate/;
}
# Running iptables-legacy loads its tables into the kernel, so run it only if they are loaded already.
for (grep({ /^filter/ } lines('/proc/net/ip_tables_names')) ? qx(iptables-legacy -S 2>/dev/null) : ()) {
  say_fields('drop', lc $1, 'filter of iptables-legacy') if /^-P (INPUT|FORWARD) DROP/;
}

# Not Calico's: it may route around its tunnel, and opens the port itself.
for (grep { /^\d+: (flannel\.\d+|cilium_vxlan):/ } qx(ip -o -d link show up type vxlan 2>/dev/null)) {
  my ($port) = / dstport (\d+)/ or next;
  say_fields('vxlan', $port, / local (\S+)/);
}

say_fields('missing', 'systemd as its init') unless -d '/run/systemd/system';
say_fields('missing', 'apt-get') unless -x '/usr/bin/apt-get';
say_fields('missing', 'seccomp in its kernel') unless grep { /^Seccomp:/ } lines('/proc/self/status');
my ($kernel) = map { /(.+)/ } lines('/proc/sys/kernel/osrelease');
my $known = join('', map { lines("/lib/modules/$kernel/modules.$_") } 'dep', 'builtin');
for my $module (split ' ', $modules) {
  next if -d "/sys/module/$module" || $known =~ m{/$module\.ko};
  say_fields($known eq '' ? ('unlisted', $module) : ('missing', "the kernel module $module"));
}

for my $device (map { m{([\w.-]+)$} } glob '/sys/bus/pci/drivers/vmxnet3/*/net/*') {
  say_fields('vmxnet3', $device, map { /^tx-checksumming: (\w+)/ } qx(ethtool --show-offload $device 2>/dev/null));
}
for my $field ('bios_version', 'chassis_asset_tag', 'product_name', 'sys_vendor') {
  say_fields('dmi', $field, $_) for map { /(\S.*?)\s*$/ } lines("/sys/class/dmi/id/$field");
}
say_fields('adapter', $_) for map { m{([^/]+)/device$} } glob '/sys/class/net/*/device';

say_fields('missing', "$_, which Cilium needs") for $try_bpf ? map { /(.+)/ } output_of($try_bpf) : ();

my %wanted = map { $_ => 1 } split ' ', $ports;
my %inodes;
for my $protocol ('tcp', 'tcp6', 'udp', 'udp6') {
  next unless %wanted;
  for (lines("/proc/net/$protocol")) {
    my @field = split;
    my ($port) = $field[1] =~ /:([0-9A-F]{4})$/ or next;
    my $name = hex($port) . '/' . substr($protocol, 0, 3);
    $inodes{$field[9]} = $name if $wanted{$name} && $field[3] eq ($protocol =~ /tcp/ ? '0A' : '07');
  }
}
my %owners = map { $_ => '' } values %inodes;
for my $fd (%inodes ? glob('/proc/[0-9]*/fd/*') : ()) {
  my ($inode) = (readlink($fd) // '') =~ /^socket:\[(\d+)\]/ or next;
  my ($pid) = $fd =~ m{^/proc/(\d+)/};
  my ($program) = lines("/proc/$pid/comm") or next;
  chomp $program;
  $owners{$inodes{$inode}} = "$program, process $pid" if $inodes{$inode};
}
say_fields('port', $_, $owners{$_}) for sort keys %owners;

my %pending;
for my $target (split ' ', $targets) {
  my ($address, $port) = split /:/, $target;
  my $ip = inet_aton($address);
  if (!$ip) { say_fields('dial', $target, 'unresolved'); next; }
  socket(my $socket, PF_INET, SOCK_STREAM, 0) or next;
  fcntl($socket, F_SETFL, O_NONBLOCK);
  if (connect($socket, sockaddr_in($port, $ip))) { next; }
  elsif ($! == EINPROGRESS) { $pending{fileno $socket} = [$target, $socket]; }
  else { say_fields('dial', $target, $! == ECONNREFUSED ? 'refused' : 'unreachable'); }
}
# A lost SYN is sent again after a second.
my $rounds = 15;
while (%pending && $rounds > 0) {
  my $waiting = '';
  vec($waiting, $_, 1) = 1 for keys %pending;
  my $ready = select(undef, $waiting, undef, 0.1);
  if ($ready <= 0) { $rounds--; next; }
  for my $fd (grep { vec($waiting, $_, 1) } keys %pending) {
    my ($target, $socket) = @{delete $pending{$fd}};
    my $error = unpack('i', getsockopt($socket, SOL_SOCKET, SO_ERROR));
    say_fields('dial', $target, $error == ECONNREFUSED ? 'refused' : 'unreachable') if $error != 0;
  }
}
say_fields('dial', $_->[0], 'silent') for values %pending;

my @writes = $disk_ms > 0 ? output_of($time_writes, 'time-writes', $disk_ms / 1000) : ();
my @times = sort { $a <=> $b } map { /^2300 bytes.* copied, (\S+) s/ ? 1000 * $1 : () } @writes;
say_fields('disk', scalar @times, map { sprintf '%.2f', $times[int(@times * $_)] } 0.5, 0.99) if @times;
say_fields('looked');
