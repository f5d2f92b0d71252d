// Uses the dashboard as an operator would. dashboard_test.py runs this file and owns the nodes.
'use strict';

const assert = require('node:assert/strict');
const readline = require('node:readline');
const Redis = require('ioredis');
const {chromium} = require('playwright-core');

const WAIT_MS = 45000;
const SIZES = {phone: {width: 390, height: 844}, desktop: {width: 1360, height: 900}};
const MARKUP = '<img src=x onerror=alert(1)>';

const [executablePath, screenshotFolder] = process.argv.slice(2);
const answers = readline.createInterface({input: process.stdin})[Symbol.asyncIterator]();
const nodes = [];  // The page and the client are connected to the first one.
let page;
let redis;

async function ask(...words) {
  console.log(`@${words.join(' ')}`);
  return JSON.parse((await answers.next()).value);
}

const see = (selector, hasText) => page.locator(selector, {hasText}).first().waitFor();
const press = (selector, name) => page.locator(selector).getByRole('button', {name}).click();
const row = (node) => `#members tr:has-text("${node.id}")`;

async function screenshots(name) {
  if (!screenshotFolder) return;
  for (const [size, viewport] of Object.entries(SIZES)) {
    await page.setViewportSize(viewport);
    await page.evaluate(() => scrollTo(0, 0));
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({colorScheme});
      const path = `${screenshotFolder}/${name}-${size}-${colorScheme}.png`;
      await page.screenshot({path, fullPage: true});
    }
  }
}

async function find(pattern, db = '0') {
  await page.fill('#keys [name=db]', db);
  await page.fill('#keys [name=pattern]', pattern);
  await press('#keys', 'Find');
}

async function act(selector, label) {
  await press(selector, label);
  await press('#confirm', label);
}

// Repeats `write` until the promise is settled.
async function writeUntil(promise, write) {
  let settled = false;
  const pause = () => new Promise((resolve) => setTimeout(resolve, 100));
  const writing = async () => {
    while (!settled) await write().then(pause);
  };
  await Promise.all([promise.finally(() => settled = true), writing()]);
}

async function showsMembersAndPlots() {
  await see('#verdict', 'Healthy: all 3 members');
  for (const node of nodes) await see(row(node), /B used.*B free/);
  await see('#watchers', /Connected1/);
  const titles = ['Log entries', 'Command', 'Commit', 'Fsync', 'Apply', 'Watch delivery'];
  const plotted = titles.map((title) => see('figure', new RegExp(`^${title}(?!s).*peak (?!0 )`)));
  await writeUntil(Promise.all(plotted), () => redis.incr('visits'));
  await redis.pipeline().config('SET', 'slowlog-log-slower-than', 0).echo(MARKUP)
      .config('SET', 'slowlog-log-slower-than', 1000000).exec();
  await see('#slow', MARKUP);
  await redis.set(`services/web/${MARKUP}`, 'up');
  await press('#skipped', 'Check');
  await see('#skipped tr:has-text("is a single word")', MARKUP);
  await redis.del(`services/web/${MARKUP}`);
}

async function browsesEveryType() {
  const cases = [
    [['SET', 'grüße', 'schön', 'EX', 9000], /expires in .*schön/],
    [['HSET', 'services', 'error', 'none'], 'errornone'],
    [['RPUSH', 'jobs', ...Array(150).keys()], '100 of 150 elements'],
    [['SADD', 'regions', 'north'], 'north'],
    [['ZADD', 'scores', 1.5, 'anna'], 'anna1.5'],
    [['XADD', 'orders', '7-1', 'item', 'tea'], '7-1item tea'],
    [['SET', MARKUP, MARKUP], MARKUP],
  ];
  for (const [command] of cases) await redis.call(...command);
  await redis.copy('regions', 'elsewhere', 'DB', 1);
  await find('*', '1');
  await see('#keys', 'elsewhere');
  await find('*');
  for (const [[, key], shown] of cases) {
    await press('#keys', key);
    await see('#key > .content', shown);
  }
  await see('#changes', MARKUP);
  assert.equal(await page.locator('img').count(), 0);
}

async function watchesExactlyOneBinaryKey() {
  const key = Buffer.from('conf\xff*', 'latin1');
  await redis.set(key, 'first');
  await find('*');
  await press('#keys', 'conf\\xff*');
  await press('#key', 'Watch');
  await see('#key-changes', 'Waiting for changes');
  await redis.set(Buffer.from('conf\xffx', 'latin1'), 'unrelated');
  await redis.set(key, 'second');
  await see('#key pre', 'second');
  await see('#key-changes', 'second');
  assert.equal(await page.locator('#key-changes tbody tr').count(), 1);
  await screenshots('healthy');
  await press('#key', 'Stop watching');
}

async function boundsTheFeed() {
  const pairs = (count) => Array.from({length: count}, (_, i) => [`bulk:${i}`, 'x'.repeat(200)]);
  await redis.mset(pairs(300).flat());
  await see('#changes', 'bulk:299');
  assert.equal(await page.locator('#changes tbody tr').count(), 100);
  await writeUntil(see('#changes', 'left out'), () => redis.mset(pairs(2000).flat()));
  await writeUntil(see('#changes', 'calm'), () => redis.set('state', 'calm'));
  await find('bulk:*');
  await see('#keys', 'Next page');
  const first = await page.locator('#keys code').first().textContent();
  await press('#keys', 'Next page');
  await page.locator('#keys').getByText(first, {exact: true}).waitFor({state: 'detached'});
}

const follow = (name) => page.getByRole('link', {name, exact: true}).first().click();

async function showsServicesAndTheirHealth() {
  const checks = [{external: true, name: MARKUP}];
  const value = JSON.stringify({host: 'h:80', tags: ['v2', MARKUP], meta: {zone: MARKUP}, checks});
  await redis.mset({
    [`services/${MARKUP}/${MARKUP}`]: value,
    [`services/_health/${MARKUP}/${MARKUP}/1`]: `critical refused ${MARKUP}`,
    [`services/${MARKUP}/b`]: 'b.example:80',
    [`services/${MARKUP}/c`]: '{"host":"c.example:80","weight":"high"}',
    'services/jobs/a': JSON.stringify({host: 'h:1', checks: [{ttl_ms: 1000}]}),
  });
  await redis.hset('services/größe', Array.from({length: 120}, (_, i) => [i, `h${i}:1`]).flat());
  await follow('Services');
  await see('#services tr:has-text("2 passing1 critical")', `refused ${MARKUP}`);
  await see('#services tr:has-text("jobs")', 'TTL expired');
  assert.equal(await page.locator('#services tbody tr').count(), 3);
  assert.equal(await page.locator('img').count(), 0);
  await see('#verdict.warn', 'Failing services: 2 instances are not passing');
  await screenshots('services');
  await follow(MARKUP);
  await see('#services [data-title=Checks]', `critical${MARKUP} EXTERNALrefused ${MARKUP}`);
  await see('#services', '"weight" that is ignored');
  await redis.mset({
    [`services/_health/${MARKUP}/${MARKUP}/1`]: 'passing',
    [`services/_health/${MARKUP}/${MARKUP}/_last_failure`]: `${Date.now()} was ${MARKUP}`,
    [`services/_health/${MARKUP}/b/_maintenance`]: 'new disk',
  });
  await see('#services tr:has-text("passing again")', `was ${MARKUP}`);
  assert.equal(await page.locator('img').count(), 0);
  await screenshots('instances');
  await page.check('#services [name=failing]');
  await see('#services tr:only-child', /maintenance.*new disk/);
  await page.uncheck('#services [name=failing]');
  await page.goBack();
  await follow('größe');
  await press('#services', 'Next');
  await see('#services', '51–100 of 120 instances');
  await page.fill('#services [name=pattern]', 'h117');
  await press('#services', 'Find');
  await see('#services tr:only-child', 'h117:1');
  await see('#verdict.good', 'Healthy');
  await redis.mset({
    'services/jobs/b%2F1@m1': JSON.stringify({host: 'h:2', consul: {}}),
    'services/_nodes/m1': '{}',
    'services/_health/_nodes/m1/_maintenance': '',
  });
  await follow('Services');
  await follow('jobs');
  await see('#services tr:has-text("b/1on m1")', /critical.*the node m1 is in maintenance/);
  await redis.del('services/jobs/b%2F1@m1');
  await follow('Cluster');
  await see('#verdict.good', 'Healthy');
}

async function runsActionsAfterConfirmation() {
  await press(row(nodes[1]), 'Remove');
  await press('#confirm', 'Cancel');
  assert.equal(await page.textContent('#outcome'), '');
  await act('#members', 'Back up');
  await see('#outcome.good', 'RAFT BACKUP');
  assert.equal(await ask('backups', 0), 1);
  const learner = await ask('join');
  await act(row(learner), 'Promote');
  await see('#outcome.good', 'RAFT PROMOTE');
  await see(`${row(learner)} .badge`, 'voter');
  await act(row(learner), 'Remove');
  await see('#outcome.good', 'RAFT REMOVE');
  await page.locator(row(learner)).waitFor({state: 'detached'});
}

async function followsATransferAndAFailOver() {
  const target = nodes[await ask('leader') === 1 ? 2 : 1];
  await act(row(target), 'Make leader');
  await see(`${row(target)} .badge`, 'leader');
  await ask('kill', target.index);
  await see(`${row(nodes[await ask('leader')])} .badge`, 'leader');
  await see('#verdict', `${target.port} is not answering`);
  await redis.set('state', 'failed over');
  await see('#changes', 'failed over');
}

async function reportsOutagesAndRecovers() {
  await ask('kill', 1);
  await ask('kill', 2);
  await see('#verdict', /No leader.*It cannot reach .*, /);
  await see('#members', /not reachable.*not reachable/s);
  await find('stat*');
  await press('#keys', 'state');
  await see('#key', /may be out of date.*failed over/s);
  await screenshots('no-leader');
  await follow('Services');
  await see('#services', /may be out of date.*120 passing/s);
  await follow('Cluster');
  redis.disconnect();
  await ask('kill', 0);
  await see('#verdict', 'This node does not answer');
  await see('#members.stale', nodes[1].id);
  for (const node of nodes) await ask('start', node.index);
  await ask('leader');
  await redis.connect();
  await redis.set('state', 'recovered');
  await see('#changes', 'recovered');
  await see('#verdict', 'Healthy');
}

async function limitsARestrictedUser() {
  const rules = ['~app:*', '~services/jobs/*', '&*', '+@read', '+@pubsub', '+@connection', '+info'];
  await redis.acl('SETUSER', 'viewer', 'on', '>sésame', ...rules);
  await redis.acl('SETUSER', 'default', 'resetpass', '>secret');
  await page.fill('#login [name=user]', 'viewer');
  await page.fill('#login [name=password]', 'wrong');
  await press('#login', 'Log in');
  await see('#login', 'Wrong user or password');
  await screenshots('login');
  await page.fill('#login [name=password]', 'sésame');
  await press('#login', 'Log in');
  await see('#slow', 'No permission');
  await see('#key', 'No permission');
  await see('#changes', 'Waiting for changes');
  await redis.mset('private', 'hidden', 'app:mode', 'visible');
  await see('#changes', 'visible');
  assert.doesNotMatch(await page.textContent('#changes'), /private/);
  await act('#members', 'Back up');
  await see('#outcome.bad', 'No permission');
  await follow('Services');
  await see('#services tr:only-child', 'jobs1unknown');
  await press('header', 'Log out');
  await see('#login', 'Password');
}

const STEPS = [
  showsMembersAndPlots, browsesEveryType, watchesExactlyOneBinaryKey, boundsTheFeed,
  showsServicesAndTheirHealth, runsActionsAfterConfirmation, followsATransferAndAFailOver,
  reportsOutagesAndRecovers, limitsARestrictedUser,
];

async function main() {
  while (nodes.length < 3) nodes.push(await ask('join'));
  redis = new Redis(nodes[0].port, '127.0.0.1');
  const args = ['--disable-gpu', '--disable-quic', '--disable-background-networking'];
  const browser = await chromium.launch({executablePath, args});
  page = await browser.newPage({viewport: SIZES.desktop});
  page.setDefaultTimeout(WAIT_MS);
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.stack));
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) errors.push(message.text());
  });
  try {
    await page.goto(`http://127.0.0.1:${nodes[0].http}/`);
    for (const step of STEPS) {
      await step();
      assert.deepEqual(errors, []);
      console.log(`ok   ${step.name}`);
    }
  } catch (error) {
    console.log(`--- the page\n${await page.innerText('body')}\n--- end`, errors);
    throw error;
  } finally {
    await browser.close();
  }
}

main().then(() => process.exit(0), (error) => {
  console.log(`FAIL ${error.stack}`);
  process.exit(1);
});
