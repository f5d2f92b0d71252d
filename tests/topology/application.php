<?php
// phpredis: see applications.py. As in a web application, each request creates its own client.

[, $library, $mode] = $argv;
$ports = array_map('intval', array_slice($argv, 3));

function connect(string $mode, array $ports) {
    if ($mode === 'cluster') {
        return new RedisCluster(null, array_map(fn($port) => "127.0.0.1:$port", $ports), 2, 2);
    }
    $sentinel = new RedisSentinel('127.0.0.1', $ports[array_rand($ports)]);
    $master = $sentinel->getMasterAddrByName('mymaster') ?: throw new Exception('no master');
    $client = new Redis();
    $client->connect($master[0], (int) $master[1], 2, null, 0, 2);
    return $client;
}

// A subscription blocks, so it needs a process. That process ends after its parent has.
$writer = getmypid();
$listens = pcntl_fork() === 0;
for ($number = 1; !$listens || posix_getppid() === $writer; $number++) {
    try {
        $client = connect($mode, $ports);
        if ($listens) {
            $client->subscribe([$library], function ($_, $channel, $message) {
                echo "heard $message\n";
            });
        } elseif ($client->sAdd($library, $number) !== false) {
            echo "written $number\n";
            $client->publish($library, (string) $number);
        }
    } catch (Exception $error) {
        echo "error: {$error->getMessage()}\n";
    }
    usleep(20000);
}
