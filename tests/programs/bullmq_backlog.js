// The BullMQ part of backlogs_test.py. Arguments: <port> completed|waiting <jobs>.
'use strict';

const assert = require('node:assert/strict');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');

const TOGETHER = 1000;
const GRACE_MS = 2; // clean() spares the jobs of the current millisecond

const [port, part, count] = process.argv.slice(2);
const connection = {host: '127.0.0.1', port: Number(port)};
const jobs = Number(count);

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function add(queue, number) {
  for (let added = 0; added < number; added += TOGETHER) {
    const length = Math.min(TOGETHER, number - added);
    await queue.addBulk(Array.from({length}, () => ({name: 'job', data: {}})));
  }
}

async function complete(queue, number, options) {
  await add(queue, number);
  const worker = new Worker(queue.name, async () => 1, {connection, concurrency: 100, ...options});
  let left = number;
  await new Promise((resolve) => {
    worker.on('error', fail).on('completed', () => --left === 0 && resolve());
  });
  await worker.close();
}

async function completed(queue) {
  await complete(queue, jobs, {});
  assert.equal(await queue.getCompletedCount(), jobs);
  await complete(queue, 1, {removeOnComplete: {count: 10}});
  assert.equal(await queue.getCompletedCount(), 10);
}

async function waiting(queue) {
  const oldest = await queue.add('job', {});
  await add(queue, jobs);
  await oldest.remove();
  assert.equal(await queue.getWaitingCount(), jobs);
  await queue.drain();
  assert.equal(await queue.getWaitingCount(), 0);
  await add(queue, jobs);
  await sleep(GRACE_MS);
  assert.equal((await queue.clean(0, 0, 'wait')).length, jobs);
  assert.equal(await queue.getWaitingCount(), 0);
}

const queue = new Queue(part, {connection}).on('error', fail);
({completed, waiting})[part](queue).then(() => process.exit(0), fail);
