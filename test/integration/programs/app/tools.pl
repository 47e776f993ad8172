# tools.pl MODE NUMBER
use Socket;
use Time::HiRes qw(time sleep clock);
$| = 1;

# Leaks that many MiB a second through circular references.
sub leak {
    for (;; sleep 1) {
        my $node = {};
        vec($node->{data}, $_[0] * 2**20, 8) = 1;
        $node->{self} = $node;
    }
}

# Looks for that many files that do not exist, which leaves a dentry for each.
sub lookup {
    -e "/scratch/missing-$_-" . "m" x 200 for 1 .. $_[0];
    print "steady\n";
    sleep 10**8;
}

# Sends 256 KiB to each of that many subscribers. What they have not read stays in the socket buffers.
sub publish {
    socket(my $server, AF_INET, SOCK_STREAM, 0);
    setsockopt($server, SOL_SOCKET, SO_REUSEADDR, 1);
    setsockopt($server, SOL_SOCKET, SO_SNDBUF, 212992);
    bind($server, sockaddr_in(7000, INADDR_LOOPBACK)) && listen($server, 1000) or die $!;
    my ($message, $dropped, @sessions) = ("m" x 2**18, 0);
    for (1 .. $_[0]) {
        accept(my $subscriber, $server);
        push @sessions, [$subscriber, "s" x 2**14];
        $dropped++ if send($subscriber, $message, MSG_DONTWAIT) < length $message;
        sleep 0.05;
    }
    print $dropped > $_[0] / 10 ? "failed\n" : "steady\n";
    sleep 10**8;
}

# Work for that many cores arrives every 200 ms. Reports the percentage of it that was done, every 5 s.
sub serve {
    while (1) {
        my ($wall, $cpu) = (time, clock);
        while (time < $wall + 5) {
            my ($tick, $done) = (time + 0.2, clock + $_[0] / 5);
            while (clock() < $done) { my $sum; $sum += $_ for 1 .. 200 }
            my $left = $tick - time;
            sleep $left if $left > 0;
        }
        printf "served %d\n", 100 * (clock() - $cpu) / ($_[0] * (time - $wall));
    }
}

# Uses that many CPU seconds, and returns false if the deadline comes first.
sub compute {
    my ($done, $deadline) = (clock() + $_[0], $_[1]);
    while (clock() < $done) {
        return 0 if $deadline && time > $deadline;
        my $sum;
        $sum += $_ for 1 .. 200;
    }
    return 1;
}

# Answers a scrape every that many seconds, and wakes twice a second in between.
sub export {
    for (my $next = time + $_[0];; $next += $_[0]) {
        compute(0.5);
        print "scraped\n";
        sleep 0.5 while time < $next;
    }
}

# Gives up unless it has warmed up within that many seconds.
sub deadline {
    compute(10, time + $_[0]) or print("warm-up timed out\n"), exit 1;
    print "steady\n";
    sleep 10**8;
}

# Listens after that many CPU seconds.
sub start {
    compute($_[0]);
    socket(my $server, AF_INET, SOCK_STREAM, 0);
    bind($server, sockaddr_in(8080, INADDR_ANY)) && listen($server, 1000) or die $!;
    print "steady\n";
    close $_ while accept($_, $server);
}

&{$ARGV[0]}($ARGV[1]);
