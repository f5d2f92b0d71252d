// Adds jobs, or checks that a worker gets exactly those. Arguments: <port> add|work <jobs>.
'use strict';

const assert = require('node:assert/strict');
const {Queue, Worker} = require('bullmq');

const [port, step, count] = process.argv.slice(2);
const connection = {host: '127.0.0.1', port: Number(port)};
const numbers = Array.from({length: Number(count)}, (_, number) => number);

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function add(queue) {
  await queue.addBulk(numbers.map((number) => ({name: 'job', data: {number}})));
}

async function work(queue) {
  assert.equal(await queue.getWaitingCount(), numbers.length);
  const done = [];
  const worker = new Worker(queue.name, async (job) => job.data.number, {connection});
  await new Promise((resolve) => {
    worker.on('error', fail);
    worker.on('completed', (_, number) => done.push(number) === numbers.length && resolve());
  });
  await worker.close();
  assert.deepEqual(done, numbers);
}

const queue = new Queue('waiting', {connection}).on('error', fail);
({add, work})[step](queue).then(() => process.exit(0), fail);
