// The application of switch_test.py. Arguments: <port> <jobs>. It prints `halfway` when its worker
// holds jobs that it will only finish on a new connection.
'use strict';

const assert = require('node:assert/strict');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');
const Redis = require('ioredis');

const [port, jobs] = process.argv.slice(2).map(Number);
const connection = {host: '127.0.0.1', port, retryStrategy: () => 50, maxLoadingRetryTime: 100};
const KINDS = [{}, {priority: 3}, {delay: 500}, {attempts: 2, backoff: 100}];

async function main() {
  const report = (error) => console.error(error.message);
  const queue = new Queue('switch', {connection}).on('error', report);
  const job = (_, number) => ({name: 'job', data: {number}, opts: KINDS[number % KINDS.length]});
  await queue.addBulk(Array.from({length: jobs}, job));
  const client = new Redis(connection).on('error', report);
  await client.ping();
  const switched = new Promise((resolve) => client.once('ready', resolve));

  let begun = 0;
  async function work({data, opts, attemptsMade}) {
    if (++begun === jobs / 2) console.log('halfway');
    if (begun >= jobs / 2) await switched;
    if (opts.attempts === 2 && attemptsMade === 0) throw new Error('the first attempt fails');
    return data.number;
  }
  const recovery = {lockDuration: 5000, stalledInterval: 1000, maxStalledCount: 10};
  new Worker(queue.name, work, {connection, concurrency: 20, ...recovery}).on('error', report);

  await switched;
  while ((await queue.getCompletedCount()) < jobs) await sleep(50);
  const results = (await queue.getCompleted()).map((each) => each.returnvalue);
  assert.deepEqual(results.sort((a, b) => a - b), [...Array(jobs).keys()]);
}

main().then(() => process.exit(0));
