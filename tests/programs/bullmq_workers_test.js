// BullMQ finds the workers of a queue by the names of their connections.
'use strict';

const {Queue, Worker} = require('bullmq');
const checks = require('../clients/checks.js');

async function test() {
  const connection = {host: '127.0.0.1', port: checks.port};
  const queue = new Queue('jobs', {connection});
  const workers = [];
  for (let started = 1; started <= 3; started += 1) {
    const worker = new Worker('jobs', async () => {}, {connection});
    workers.push(worker);
    await new Promise((resolve) => worker.once('ready', resolve));
    checks.equal('workers', (await queue.getWorkers()).length, started);
  }
  for (const part of [...workers, queue]) await part.close();
}

checks.run(test);
