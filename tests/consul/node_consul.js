// Uses npm's consul on two ports. After "ready", it waits for a line while the leader dies.
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { setTimeout: pause } = require('node:timers/promises');
const Consul = require('consul');

const [one, two] = process.argv.slice(2).map((port) => new Consul({ host: '127.0.0.1', port }));

// Returns a function that waits until the watch's result meets a condition.
function watch(method, options) {
  let latest;
  two.watch({ method, options, backoffMax: 500 })
    .on('change', (data) => { latest = data; })
    .on('error', (error) => assert.equal(error.statusCode, 500, error));
  return async (condition) => {
    for (const deadline = Date.now() + 60000; !condition(latest); await pause(20)) {
      assert.ok(Date.now() < deadline, `${condition} fails for ${JSON.stringify(latest)}`);
    }
  };
}

async function main() {
  const untilLock = watch(two.kv.get, { key: 'js/lock' });
  const untilHealthy = watch(two.health.service, { service: 'web', passing: true });
  await one.agent.service.register({
    name: 'web', id: 'web1', address: '127.0.0.1', port: 8080, tags: ['v1'], check: { ttl: '10m' },
  });
  await one.agent.check.pass('service:web1');
  await untilHealthy((instances) => instances?.length === 1);
  const { ID: session } = await one.session.create({
    name: 'js', ttl: '100s', lockdelay: '0s', checks: ['serfHealth', 'service:web1'],
  });
  assert.ok(await one.kv.set({ key: 'js/lock', value: 'é', acquire: session }));
  await untilLock((lock) => lock?.Session === session && lock.Value === 'é');

  console.log('ready');
  await once(process.stdin, 'data');

  assert.equal((await two.session.renew(session))[0].Name, 'js');
  assert.deepEqual((await two.catalog.service.list()).web, ['v1']);
  assert.equal((await two.catalog.service.nodes('web'))[0].ServicePort, 8080);
  assert.equal((await two.agent.service.list()).web1.Service, 'web');
  const fenced = [
    { KV: { Verb: 'check-session', Key: 'js/lock', Session: session } },
    { KV: { Verb: 'set', Key: 'js/a', Value: btoa('1') } },
  ];
  assert.equal((await one.transaction.create(fenced)).Results.length, 2);
  assert.deepEqual(await two.kv.keys('js/'), ['js/a', 'js/lock']);
  assert.ok(!await two.kv.set({ key: 'js/a', value: '2', cas: 0 }));
  await one.agent.check.fail('service:web1');
  await untilHealthy((instances) => instances.length === 0);
  await untilLock((lock) => !lock.Session);
  assert.ok(!await two.session.get(session));
  await assert.rejects(one.transaction.create(fenced), { statusCode: 409 });
  await one.kv.del({ key: 'js/', recurse: true });
  await untilLock((lock) => !lock);
  await one.agent.service.deregister('web1');
  console.log('done');
  process.exit(0);
}

main();
