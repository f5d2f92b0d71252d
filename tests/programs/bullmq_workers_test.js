// BullMQ finds the workers of a queue by the names of their connections. It runs as the user `app`
// of docs/operations/production.md.
'use strict';

const fs = require('node:fs');
const {Queue, QueueEvents, Worker} = require('bullmq');
const Redis = require('ioredis');
const checks = require('../clients/checks.js');

// Returns the options that log in as this user.
async function createAppUser() {
  const page = fs.readFileSync(`${__dirname}/../../docs/operations/production.md`, 'utf8');
  const rules = page.match(/^user app on #\$\(hashed app\) (.*)/m)[1].split(' ');
  const address = {host: '127.0.0.1', port: checks.port};
  const admin = new Redis(address);
  await admin.acl('SETUSER', 'app', 'on', '>secret', ...rules);
  await admin.quit();
  return {...address, username: 'app', password: 'secret'};
}

async function test() {
  const connection = await createAppUser();
  const queue = new Queue('jobs', {connection});
  const workers = [];
  for (let started = 1; started <= 3; started += 1) {
    const worker = new Worker('jobs', async (job) => job.data + 1, {connection});
    workers.push(worker);
    await new Promise((resolve) => worker.once('ready', resolve));
    checks.equal('workers', (await queue.getWorkers()).length, started);
  }
  const events = new QueueEvents('jobs', {connection, lastEventId: '0'});
  const job = await queue.add('increment', 1);
  checks.equal('the result of a job', await job.waitUntilFinished(events), 2);
  for (const part of [...workers, events, queue]) await part.close();
}

checks.run(test);
