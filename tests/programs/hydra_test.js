// hydra: instances of services register themselves, report their health, and get messages.
'use strict';

const {fork} = require('node:child_process');
const path = require('node:path');
const hydra = require('hydra');
const Redis = require('ioredis');
const checks = require('../clients/checks.js');

// Repeats `read` until its result passes `accept`, and returns that.
async function until(read, accept) {
  for (;;) {
    const value = await read();
    if (accept(value)) return value;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

const ports = (instances) => instances.map((instance) => Number(instance.port)).sort();

// An instance is present before it has subscribed to its two channels. Messages would be lost.
async function waitForSubscriptions(instances) {
  const redis = new Redis(checks.port, '127.0.0.1');
  const subscribed = (list) => list.match(/ sub=1 /g)?.length === 2 * instances;
  await until(() => redis.client('LIST'), subscribed);
  redis.disconnect();
}

async function messages() {
  const replied = checks.signal();
  hydra.on('message', (message) => replied.fire(message.bdy));
  const message = {to: 'orders:/', from: `${hydra.getInstanceID()}@shop:/`, body: {number: 7}};
  await hydra.sendMessage(hydra.createUMFMessage(message));
  checks.equal('a message and its reply', await replied.fired, {pong: {number: 7}});

  await hydra.queueMessage(hydra.createUMFMessage({...message, to: 'shop:/'}));
  const queued = await hydra.getQueuedMessage('shop');
  checks.equal('a queued message', queued.bdy, {number: 7});
  await hydra.markQueueMessage(queued, true);
  checks.equal('it is taken once', await hydra.getQueuedMessage('shop'), null);
}

async function test() {
  const services =
      [4001, 4002].map((port) => fork(path.join(__dirname, 'hydra_service.js'), [String(port)]));
  try {
    await hydra.init({
      hydra: {
        serviceName: 'shop',
        serviceIP: '127.0.0.1',
        servicePort: 4000,
        redis: {host: '127.0.0.1', port: checks.port, db: 15},
      },
    });
    await hydra.registerService();
    const presence = () => hydra.getServicePresence('orders');
    const present = await until(presence, (instances) => instances.length === 2);
    checks.equal('the instances of a service', ports(present), [4001, 4002]);
    checks.equal('their version', present[0].version, '1.2.3');
    checks.equal('a service', (await hydra.findService('orders')).serviceName, 'orders');
    const routes =
        await until(() => hydra.getAllServiceRoutes(), (all) => all.orders?.length === 4);
    checks.that('its routes', routes.orders.includes('[get]/orders/:id'), routes.orders);
    await waitForSubscriptions(3);
    await messages();
    const health = () => hydra.getServiceHealthAll();
    const healthy = await until(health, (all) => all.every((service) => service.health.length));
    checks.equal(
        'the health of all services', healthy.map(({health}) => health[0].serviceName).sort(),
        ['orders', 'shop']);
    services[0].kill('SIGKILL');
    const left = await until(presence, (instances) => instances.length === 1);
    checks.equal('a killed instance is gone soon', ports(left), [4002]);
  } finally {
    services.forEach((service) => service.kill('SIGKILL'));
    await hydra.shutdown();
  }
}

checks.run(test);
