// ioredis and node-redis with default options: see clients.py. Each subscribes only once.
'use strict';

const {setTimeout: sleep} = require('timers/promises');

const PAUSE_MS = 100;
const [library, name, route, ...ports] = process.argv.slice(2);
const seeds = ports.map((port) => ({host: '127.0.0.1', port: Number(port)}));
const PATTERNS = {now: '__watch__@now:conf/*', state: '__watch__@state:conf/*'};

// Without a listener for `error`, node-redis ends the process at the first broken connection.
const note = (error) => console.log(`note ${error}`);

async function ioredis() {
  const Redis = require('ioredis');
  const options = route === 'Sentinel' ? {sentinels: seeds, name: 'mymaster'} : seeds[0];
  const connect = () => new Redis(options).on('error', note);
  await connect()
    .on('message', (channel, message) => console.log('news', channel, message))
    .subscribe('news');
  for (const [role, pattern] of Object.entries(PATTERNS)) {
    await connect()
      .on('pmessage', (_, channel, message) => console.log(role, channel, message))
      .psubscribe(pattern);
  }
  const writer = connect();
  return (number) => writer.rpush(name, number);
}

async function nodeRedis() {
  const redis = require('redis6');
  const create = () =>
    route === 'Sentinel'
      ? redis.createSentinel({name: 'mymaster', sentinelRootNodes: seeds})
      : redis.createClient({socket: seeds[0]});
  const connect = () => create().on('error', note).connect();
  const listener = (role) => (message, channel) => console.log(role, channel, message);
  await (await connect()).subscribe('news', listener('news'));
  for (const [role, pattern] of Object.entries(PATTERNS)) {
    await (await connect()).pSubscribe(pattern, listener(role));
  }
  const writer = await connect();
  return (number) => writer.rPush(name, number);
}

async function main() {
  const write = await {ioredis, 'node-redis': nodeRedis}[library]();
  for (let number = 1; ; number++) {
    console.log(`writing ${number}`);
    try {
      await write(String(number));
      console.log(`written ${number}`);
    } catch (error) {
      console.log(`failed ${number} ${error}`);
    }
    await sleep(PAUSE_MS);
  }
}

main();
