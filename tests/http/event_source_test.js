// A page with a plain EventSource shows every change once while its node, the leader, is killed.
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
}

function showChanges() {
  new EventSource('/watch/conf/*?after=0-0').onmessage = (message) => {
    const {event, value} = JSON.parse(message.data);
    if (event === 'sync') return;
    document.body.appendChild(document.createElement('li')).textContent = value;
  };
}

async function showsEverything(page, when) {
  await page.getByText(written.at(-1), {exact: true}).first().waitFor();
  assert.deepEqual(await page.locator('li').allTextContents(), written);
  console.log(`ok   every change is shown once ${when}`);
}

async function check(page, nodes) {
  const leader = nodes[await ask('leader')];
  const survivor = nodes.find((node) => node !== leader);
  let target = leader;
  const balancer = net.createServer((socket) => {
    pipeline(socket, net.connect(target.http, '127.0.0.1'), socket, () => {});
  });
  await once(balancer.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${balancer.address().port}`;
  await page.goto(`${origin}/health`);
  await page.evaluate(showChanges);
  await writeSome(survivor);
  await showsEverything(page, 'before the fail-over');

  await ask('kill', leader.index);
  await writeSome(survivor);  // The page can only get these from the history.
  target = survivor;
  await showsEverything(page, 'after reconnecting');
  await writeSome(survivor);
  await showsEverything(page, 'after the fail-over');

  await create(survivor, 'page.html', '<!doctype html><script>alert(1)</script>');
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
    const page = await browser.newPage();
    page.setDefaultTimeout(WAIT_MS);
    await check(page, nodes);
  } finally {
    await browser.close();
  }
}

main().then(() => process.exit(0), (error) => {
  console.log(`FAIL ${error.stack}`);
  process.exit(1);
});
