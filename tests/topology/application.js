// ioredis, node-redis and valkey-glide: see applications.py. Each subscribes only once.
'use strict';

const {setTimeout: sleep} = require('timers/promises');

const [library, mode, ...ports] = process.argv.slice(2);
const seeds = ports.map((port) => ({host: '127.0.0.1', port: Number(port)}));
const heard = (message) => console.log(`heard ${message}`);
const failed = (error) => console.log(`error: ${error}`);

async function ioredis() {
  const Redis = require('ioredis');
  const connect = () =>
    mode === 'cluster' ? new Redis.Cluster(seeds) : new Redis({sentinels: seeds, name: 'mymaster'});
  const client = connect().on('error', failed);
  const subscriber = connect().on('error', failed);
  subscriber.on('message', (_, message) => heard(message));
  await subscriber.subscribe(library);
  return {add: (n) => client.sadd(library, n), publish: (n) => client.publish(library, n)};
}

async function nodeRedis() {
  const redis = require('redis6');
  const client =
    mode === 'cluster'
      ? redis.createCluster({rootNodes: seeds.map((socket) => ({socket}))})
      : redis.createSentinel({name: 'mymaster', sentinelRootNodes: seeds});
  await client.on('error', failed).connect();
  await client.subscribe(library, heard);
  return {add: (n) => client.sAdd(library, n), publish: (n) => client.publish(library, n)};
}

async function glide() {
  const {GlideClusterClient, GlideClusterClientConfiguration} = require('@valkey/valkey-glide');
  const {Exact} = GlideClusterClientConfiguration.PubSubChannelModes;
  const client = await GlideClusterClient.createClient({
    addresses: seeds,
    advancedConfiguration: {connectionTimeout: 20000},
    pubsubSubscriptions: {
      channelsAndPatterns: {[Exact]: new Set([library])},
      callback: ({message}) => heard(message),
    },
  });
  return {add: (n) => client.sadd(library, [n]), publish: (n) => client.publish(n, library)};
}

async function main() {
  const client = await {ioredis, 'node-redis': nodeRedis, 'valkey-glide': glide}[library]();
  const step = async (number) => {
    await client.add(number);
    console.log(`written ${number}`);
    await client.publish(number);
  };
  // Like the requests of a web server, a step does not wait long for the previous one.
  for (let number = 1; ; number++) {
    await Promise.race([step(String(number)).catch(failed), sleep(100)]);
    await sleep(20);
  }
}

main();
