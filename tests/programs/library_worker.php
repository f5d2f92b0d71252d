<?php
// The worker of libraries_test.py for Symfony Lock.

require "Symfony/Component/Lock/autoload.php";

use Symfony\Component\Lock\Exception\LockExpiredException;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

const LONG_SECONDS = 600;
const SHORT_SECONDS = 0.2;
const PAUSE_MICROSECONDS = 5000;

function acquire($factory, $resource)
{
    $lock = $factory->createLock($resource, LONG_SECONDS, autoRelease: false);
    while (!$lock->acquire()) {
        usleep(PAUSE_MICROSECONDS);
    }
    return $lock;
}

[, $name, $port, $folder] = $argv;
$note = fn ($event) => file_put_contents("$folder/journal", "$event $name\n", FILE_APPEND);
$redis = new Redis();
$redis->connect("127.0.0.1", (int) $port);
$factory = new LockFactory(new RedisStore($redis));

while (!file_exists("$folder/stop")) {
    $lock = acquire($factory, "lock");
    $note("enter");
    $lock->refresh();
    usleep(PAUSE_MICROSECONDS);
    $note("leave");
    $lock->release();
    $note("round");
    usleep(PAUSE_MICROSECONDS);
}
try {
    acquire($factory, "abandoned")->refresh(SHORT_SECONDS);
} catch (Exception $error) {
    // On a slow machine, the lock expires before the reply arrives.
    if (!$error->getPrevious() instanceof LockExpiredException) {
        throw $error;
    }
}
$note("finished");
