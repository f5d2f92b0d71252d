// The worker of libraries_test.py for the JavaScript libraries. It keeps running when it has
// finished, because it may still hold a job of the other worker. Any error ends it.
'use strict';

const {EventEmitter, once} = require('node:events');
const fs = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const Redis = require('ioredis');

const LONG_MS = 600000;
const SHORT_MS = 200;
const DELAY_MS = 20;
const PAUSE_MS = 5;
const RETRY_FOREVER = {retryCount: -1, retryDelay: PAUSE_MS, retryJitter: PAUSE_MS};
const BULL_OPTIONS = {plain: {}, delayed: {delay: DELAY_MS}, retried: {attempts: 2}};

const [library, name, port, folder] = process.argv.slice(2);
const address = {host: '127.0.0.1', port: Number(port)};

function note(event, value = name) {
  fs.appendFileSync(`${folder}/journal`, `${event} ${value}\n`);
}

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function criticalSection(work) {
  note('enter');
  const result = await work();
  await sleep(PAUSE_MS);
  note('leave');
  return result;
}

function redlock(locks, release) {
  return {
    async round() {
      const lock = await locks.acquire(['lock'], LONG_MS);
      await release(await criticalSection(() => lock.extend(LONG_MS)));
    },
    finish: () => locks.acquire(['abandoned'], SHORT_MS),
  };
}

function redlock4(Redlock) {
  const locks = new Redlock([new Redis(address)], RETRY_FOREVER).on('clientError', fail);
  return redlock(locks, (lock) => lock.unlock());
}

function redlock5({default: Redlock, ResourceLockedError}) {
  const locks = new Redlock([new Redis(address)], RETRY_FOREVER);
  locks.on('error', (error) => error instanceof ResourceLockedError || fail(error));
  return redlock(locks, (lock) => lock.release());
}

async function bottleneck(Bottleneck) {
  const limiter = new Bottleneck({
    id: 'lock',
    maxConcurrent: 1,
    heartbeatInterval: SHORT_MS,
    clientTimeout: LONG_MS,
    datastore: 'ioredis',
    clientOptions: address,
  });
  limiter.on('error', fail);
  await limiter.ready();
  // A pause of a second, as in a fail-over, makes the others drop this worker. The library then
  // registers it again, but does not know the error by the "ERR" that it has had since Redis 7.
  const {client} = limiter.clients();
  const send = client.sendCommand.bind(client);
  client.sendCommand = (command, ...rest) => {
    const {reject} = command;
    command.reject = (error) => {
      error.message = error.message.replace('ERR UNKNOWN_CLIENT', 'UNKNOWN_CLIENT');
      reject(error);
    };
    return send(command, ...rest);
  };
  return {round: () => limiter.schedule(criticalSection, () => limiter.running())};
}

function rateLimiter({RateLimiterRedis, RateLimiterRes}) {
  const limiter = new RateLimiterRedis({
    storeClient: new Redis(address),
    points: Number(process.env.POINTS),
    duration: LONG_MS / 1000,
  });
  return {
    async round() {
      try {
        note('granted', (await limiter.consume('user')).consumedPoints);
      } catch (refusal) {
        if (!(refusal instanceof RateLimiterRes)) throw refusal;
        note('refused', refusal.consumedPoints);
      }
    },
  };
}

async function execute({kind, id}, isFirstAttempt) {
  if (kind === 'retried' && isFirstAttempt) {
    note('failed', id);
    throw new Error('the first attempt');
  }
  note('succeeded', id);
  return id;
}

// `submit` adds a job with the given data, and waits for its result.
function jobs(submit) {
  async function run(kind, number) {
    const id = `${kind}-${name}-${number}`;
    note('added', id);
    note('result', await submit({kind, id}));
  }
  const kinds = ['plain', 'delayed', 'retried'];
  return {round: (number) => Promise.all(kinds.map((kind) => run(kind, number)))};
}

function bullmq({Queue, QueueEvents, Worker}) {
  const queue = new Queue('jobs', {connection: address});
  const events = new QueueEvents('jobs', {connection: address, lastEventId: '0'});
  const handle = (job) => execute(job.data, job.attemptsMade === 0);
  const worker = new Worker('jobs', handle, {connection: address, concurrency: 2});
  for (const part of [queue, events, worker]) part.on('error', fail);
  return jobs(async (data) => {
    const job = await queue.add(data.kind, data, BULL_OPTIONS[data.kind]);
    return job.waitUntilFinished(events);
  });
}

// A result can arrive before the reply to `add`, so we listen first. `results` emits job ids.
function jobsWithEvents(results, add) {
  return jobs(async (data) => {
    const [[result]] = await Promise.all([once(results, data.id), add(data)]);
    return result;
  });
}

async function bull(Queue) {
  const queue = new Queue('jobs', {redis: address, settings: {guardInterval: SHORT_MS}});
  const results = new EventEmitter();
  queue.on('error', fail);
  queue.on('global:completed', (id, result) => results.emit(id, JSON.parse(result)));
  await once(queue, 'registered:global:completed');
  queue.process(2, (job) => execute(job.data, job.attemptsMade === 0));
  const add = (data) => queue.add(data, {jobId: data.id, ...BULL_OPTIONS[data.kind]});
  return jobsWithEvents(results, add);
}

async function beeQueue(Queue) {
  const queue = new Queue('jobs', {
    redis: address,
    storeJobs: false,
    activateDelayedJobs: true,
    delayedDebounce: PAUSE_MS,
    nearTermWindow: SHORT_MS,
    stallInterval: LONG_MS,
  });
  const results = new EventEmitter();
  queue.on('error', fail);
  queue.on('job succeeded', (id, result) => results.emit(id, result));
  await queue.ready();
  queue.process(2, (job) => execute(job.data, job.options.retries === 1));
  return jobsWithEvents(results, (data) => {
    const job = queue.createJob(data).setId(data.id).retries(1);
    if (data.kind === 'delayed') job.delayUntil(Date.now() + DELAY_MS);
    return job.save();
  });
}

// Each gets its package, and returns the function `round` and perhaps `finish`.
const LIBRARIES = {
  redlock4,
  redlock5,
  bottleneck,
  'rate-limiter-flexible': rateLimiter,
  bullmq,
  bull,
  'bee-queue': beeQueue,
};

async function work() {
  const {round, finish} = await LIBRARIES[library](require(library));
  for (let number = 0; !fs.existsSync(`${folder}/stop`); number += 1) {
    await round(number);
    note('round');
    await sleep(PAUSE_MS);
  }
  await finish?.();
  note('finished');
}

work().catch(fail);
