# Runs commands side by side until its standard input ends, and then ends them. A request is a line `ID ARGV_BYTES
# INPUT_BYTES`, argv with a NUL after each word, and the input. Without argv it ends the command ID. Responses are a
# line `ID out|err BYTES` and those bytes, and at last `ID exit STATUS`.
use strict;
use warnings;
my ($requests, %process, %open, %stream) = ('');
sub end_all { kill 'TERM', map { (-$_, $_) } values %process; exit 0 }
$SIG{$_} = \&end_all for qw(TERM HUP PIPE);
binmode STDOUT;
$| = 1;

sub start {
  my ($id, $argv, $input) = @_;
  my ($in, $feed, %read, %write);
  pipe($in, $feed) && pipe($read{out}, $write{out}) && pipe($read{err}, $write{err}) or die "pipe: $!\n";
  # The input is small enough for the pipe.
  syswrite $feed, $input;
  close $feed;
  # Before the fork: a command that is ended as it starts would otherwise run end_all.
  local @SIG{qw(TERM HUP PIPE)} = ('DEFAULT') x 3;
  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    setpgrp;
    open STDIN, '<&', $in;
    open STDOUT, '>&', $write{out};
    open STDERR, '>&', $write{err};
    no warnings 'exec';
    exec { $argv->[0] } @$argv or exit 127;
  }
  ($process{$id}, $open{$id}) = ($pid, 2);
  $stream{fileno $read{$_}} = [$id, $_, $read{$_}] for qw(out err);
}

sub read_requests {
  sysread(STDIN, $requests, 65536, length $requests) or end_all();
  while ($requests =~ /\A((\d+) (\d+) (\d+)\n)/ && length $requests >= length($1) + $3 + $4) {
    my ($head, $id, $argv_bytes, $input_bytes) = (length $1, $2, $3, $4);
    my $body = substr substr($requests, 0, $head + $argv_bytes + $input_bytes, ''), $head;
    my @argv = substr($body, 0, $argv_bytes) =~ /([^\0]*)\0/g;
    if (@argv) { start($id, \@argv, substr $body, $argv_bytes) }
    elsif ($process{$id}) { kill 'TERM', -$process{$id}, $process{$id} }
  }
}

sub relay {
  my ($id, $kind, $handle) = @{ $stream{ $_[0] } };
  if (sysread $handle, my $data, 65536) { return print "$id $kind ${\ length $data}\n$data" }
  delete $stream{ $_[0] };
  $open{$id}--;
}

print "0 ready 0\n";
while (1) {
  my @ending = grep { $open{$_} == 0 } keys %open;
  for my $id (@ending) {
    # 1 is WNOHANG: a command may close its output and go on.
    next if waitpid($process{$id}, 1) == 0;
    print "$id exit $?\n";
    delete $process{$id};
    delete $open{$id};
  }
  my $ready = '';
  vec($ready, $_, 1) = 1 for 0, keys %stream;
  next if select($ready, undef, undef, @ending ? 0.002 : undef) <= 0;
  vec($ready, $_, 1) && relay($_) for keys %stream;
  read_requests() if vec $ready, 0, 1;
}
