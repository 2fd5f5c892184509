#!/usr/bin/perl
# Written by quorate. Locks programs and their libraries in memory. Arguments: the programs.
# It returns when they are locked. A child holds the locks until it is killed.
use strict;
use warnings;
use POSIX qw(uname);
use constant { PROT_READ => 1, MAP_SHARED => 1 };

# perl-base has no module for these system calls.
my %CALLS = (x86_64 => { mmap => 9, mlock => 149 }, aarch64 => { mmap => 222, mlock => 228 });
my $call = $CALLS{ (uname)[4] } or die "cannot lock memory on this architecture\n";

# ldd lists nothing for a static program.
sub libraries_of {
  my ($program) = @_;
  my $pid = open(my $list, '-|') // die "cannot start ldd: $!\n";
  if ($pid == 0) {
    open(STDERR, '>', '/dev/null');
    exec('ldd', $program) or POSIX::_exit(1);
  }
  return map { m{(/\S+) \(0x} } <$list>;
}

sub lock_file {
  my ($path) = @_;
  open(my $file, '<', $path) or die "cannot open $path: $!\n";
  my $size = -s $file;
  my $address = syscall($call->{mmap}, 0, $size, PROT_READ, MAP_SHARED, fileno $file, 0);
  $address != -1 && syscall($call->{mlock}, $address, $size) == 0 or die "cannot lock $path in memory: $!\n";
}

# A fork inherits no locks, so the child takes them and reports back.
my $child = open(my $report, '-|') // die "cannot fork: $!\n";
POSIX::_exit(defined readline $report ? 0 : 1) if $child;
lock_file($_) for map { ($_, libraries_of($_)) } @ARGV;
print "locked\n";
close STDOUT;
close STDERR;
sleep while 1;
