// Each form of watch gives an EventSource every change once, though its node, the leader, dies.
// event_source_test.py runs this file and owns the nodes.
'use strict';

const assert = require('node:assert/strict');
const {once} = require('node:events');
const net = require('node:net');
const readline = require('node:readline');
const {pipeline} = require('node:stream');
const {setTimeout: pause} = require('node:timers/promises');
const {chromium} = require('playwright-core');

const WAIT_MS = 90000;
const answers = readline.createInterface({input: process.stdin})[Symbol.asyncIterator]();
const written = [];
// From now, and from an id. Each has its own origin, which a browser gives only six connections.
const FORMS = [
  '/watch/last?db=0', '/watch/conf/*?db=0', '/watch/[conf/,conf0)?db=0', '/watch?prefix=conf/',
  '/watch?from=conf/&to=conf0', '/api/events?pattern=conf/*',
];

async function ask(...words) {
  console.log(`@${words.join(' ')}`);
  return JSON.parse((await answers.next()).value);
}

// The condition makes it safe to repeat a write whose outcome is unknown.
async function create(node, key, body) {
  for (const deadline = Date.now() + WAIT_MS; Date.now() < deadline; await pause(100)) {
    const options = {method: 'PUT', body, headers: {'If-None-Match': '*'}};
    const reply = await fetch(`http://127.0.0.1:${node.http}/kv/${key}`, options);
    const text = await reply.text();
    if ([204, 412].includes(reply.status)) return;
    assert.ok(reply.status >= 500, text);
  }
  assert.fail(`${key} was not written`);
}

async function writeSome(node) {
  for (let i = 0; i < 5; ++i) {
    written.push(`größe ${written.length}`);
    await create(node, `conf/${written.length}`, written.at(-1));
  }
  // The cluster has a leader now, so one attempt is enough.
  const options = {method: 'PUT', body: written.at(-1)};
  assert.equal((await fetch(`http://127.0.0.1:${node.http}/kv/last`, options)).status, 204);
}

// Runs in the page, until both watches have begun.
function showChanges(form) {
  return Promise.all([form, `${form}&after=0-0`].map((url) => new Promise((resolve, reject) => {
    const list = document.body.appendChild(document.createElement('ul'));
    const source = new EventSource(url);
    source.onerror = () => source.readyState === EventSource.CLOSED && reject(new Error(url));
    source.onmessage = (message) => {
      const {event, value} = JSON.parse(message.data);
      if (event === 'sync') return resolve();
      list.appendChild(document.createElement('li')).textContent = value;
    };
  })));
}

async function showsEverything(pages, when) {
  for (const [form, page] of pages) {
    const expected = written.filter((_, i) => !form.includes('last') || i % 5 === 4)
        .map((text) => Buffer.from(text).toString(form.startsWith('/api') ? 'latin1' : 'utf8'));
    for (const list of [0, 1]) {
      const items = page.locator('ul').nth(list).locator('li');
      await items.nth(expected.length - 1).waitFor();
      assert.deepEqual(await items.allTextContents(), expected, form);
    }
  }
  console.log(`ok   every change is shown once ${when}`);
}

async function check(context, nodes) {
  const leader = nodes[await ask('leader')];
  const survivor = nodes.find((node) => node !== leader);
  let target = leader;
  const pages = new Map();
  for (const form of FORMS) {
    const balancer = net.createServer((socket) => {
      pipeline(socket, net.connect(target.http, '127.0.0.1'), socket, () => {});
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    const tab = await context.newPage();
    await tab.goto(`http://127.0.0.1:${balancer.address().port}/health`);
    await tab.evaluate(showChanges, form);
    pages.set(form, tab);
  }
  await writeSome(survivor);
  await showsEverything(pages, 'before the fail-over');

  await ask('kill', leader.index);
  await writeSome(survivor);  // The page can only get these from the history.
  target = survivor;
  await showsEverything(pages, 'after reconnecting');
  await writeSome(survivor);
  await showsEverything(pages, 'after the fail-over');

  await create(survivor, 'page.html', '<!doctype html><script>alert(1)</script>');
  const page = pages.get(FORMS[0]);
  const {origin} = new URL(page.url());
  const navigation = assert.rejects(page.goto(`${origin}/kv/page.html`));
  await Promise.all([page.waitForEvent('download'), navigation]);
  console.log('ok   a stored page is downloaded, not shown');
}

async function main() {
  const nodes = [];
  while (nodes.length < 3) nodes.push(await ask('join'));
  const args = ['--disable-gpu', '--disable-quic', '--disable-background-networking'];
  const browser = await chromium.launch({executablePath: process.argv[2], args});
  try {
    const context = await browser.newContext();
    context.setDefaultTimeout(WAIT_MS);
    await check(context, nodes);
  } finally {
    await browser.close();
  }
}

main().then(() => process.exit(0), (error) => {
  console.log(`FAIL ${error.stack}`);
  process.exit(1);
});
