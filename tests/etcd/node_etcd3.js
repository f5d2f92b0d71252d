// Holds a lock and a watch with npm's etcd3, whose options are the argument. For each line of input
// it writes a key, checks both, and prints a line. At the end of the input, it passes the lock on.
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const readline = require('node:readline');
const { Etcd3, EtcdLockFailedError } = require('etcd3');

async function main() {
  const [holder, rival] = [0, 1].map(() => new Etcd3(JSON.parse(process.argv[2])));
  const [written, seen] = [[], []];
  const watcher = await rival.watch().prefix('app/log/').create();
  watcher.on('put', (pair) => seen.push(pair.key.toString()));
  watcher.on('disconnected', (error) => console.error(`the watch is disconnected: ${error}`));
  watcher.on('connected', (reply) => console.error(`it resumes at ${reply.header.revision}`));
  const lock = await holder.lock('app/door').acquire();
  const lease = await lock.leaseId();
  console.log('ready');

  for await (const name of readline.createInterface({ input: process.stdin })) {
    written.push(`app/log/${name}`);
    await holder.put(written.at(-1)).value('v');
    while (seen.length < written.length) await once(watcher, 'put');
    assert.deepEqual(seen, written);
    await assert.rejects(rival.lock('app/door').acquire(), EtcdLockFailedError);
    assert.equal((await rival.get('app/door').exec()).kvs[0].lease, lease);
    console.log(name);
  }

  await lock.release();
  assert.equal(await rival.lock('app/door').do(() => 'inside'), 'inside');
  await watcher.cancel();
  holder.close();
  rival.close();
  console.log('done');
}

main();
