// A load generator on ioredis, which sends all requests of a process over one connection.
// usage: node ioredis_load.js requests|pipeline PORT SECONDS KEYS
// Prints one line of JSON like command_load, or exits with 1 at the first wrong reply.
'use strict';

const Redis = require('ioredis');

const CONCURRENCY = 200;
const WRITE_SHARE = 0.2;
const VALUE_BYTES = 64;
const PIPELINE_COMMANDS = 5000;
const WARM_UP_SHARE = 0.3; // of SECONDS, for the just-in-time compiler

function expect(command, got, wanted) {
  if (got !== wanted) throw new Error(`${command} was answered with ${got}, not ${wanted}`);
}

// A workload returns `step`, which `tasks` loops repeat, and the number of commands in a step.
const workloads = {
  // A GET must return the value of the last SET that was sent before it.
  async requests(redis, keys) {
    const values = await redis.mget(keys);
    let writes = 0;
    async function step() {
      const index = Math.floor(Math.random() * keys.length);
      if (Math.random() < WRITE_SHARE) {
        values[index] = String(++writes).padEnd(VALUE_BYTES, 'x');
        expect('SET', await redis.set(keys[index], values[index]), 'OK');
      } else {
        const wanted = values[index];
        expect('GET', await redis.get(keys[index]), wanted);
      }
    }
    return { step, tasks: CONCURRENCY, commands: 1 };
  },

  async pipeline(redis, keys) {
    const counters = keys.slice(0, PIPELINE_COMMANDS / 2);
    let count = Number(await redis.get(counters[0]));
    async function step() {
      const pipeline = redis.pipeline();
      for (const key of counters) pipeline.incr(key).ttl(key);
      ++count;
      (await pipeline.exec()).forEach(([error, reply], index) => {
        if (index % 2 === 0) expect('INCR', error ?? reply, count);
        else expect('TTL', error ?? reply, -1);
      });
    }
    return { step, tasks: 1, commands: 2 * counters.length };
  },
};

async function measure({ step, tasks, commands }, wantedSeconds) {
  const latencies = [];
  const cpuBefore = process.cpuUsage();
  const begin = performance.now();
  async function repeat() {
    let now = performance.now();
    do {
      const sent = now;
      await step();
      now = performance.now();
      latencies.push(now - sent);
    } while (now - begin < wantedSeconds * 1000);
  }
  await Promise.all(Array.from({ length: tasks }, repeat));
  const seconds = (performance.now() - begin) / 1000;
  const cpu = process.cpuUsage(cpuBefore);
  return {
    steps: latencies.length,
    seconds,
    rps: (latencies.length * commands) / seconds,
    p99_ms: Float64Array.from(latencies).sort()[Math.floor(latencies.length * 0.99)],
    generator_busy: (cpu.user + cpu.system) / 1e6 / seconds,
  };
}

async function main(name, port, seconds, keyCount) {
  const redis = new Redis(Number(port), '127.0.0.1', { retryStrategy: () => null });
  const keys = Array.from({ length: Number(keyCount) }, (_, index) => `key:${index}`);
  const workload = await workloads[name](redis, keys);
  await measure(workload, WARM_UP_SHARE * Number(seconds));
  console.log(JSON.stringify(await measure(workload, Number(seconds))));
  redis.disconnect();
}

main(...process.argv.slice(2)).catch((error) => {
  console.error(error.message);
  process.exit(1);
});
