// Uses the dashboard as an operator would. dashboard_test.py runs this file and owns the nodes.
'use strict';

const assert = require('node:assert/strict');
const {existsSync} = require('node:fs');
const readline = require('node:readline');
const Redis = require('ioredis');
const {chromium} = require('playwright-core');

const WAIT_MS = 45000;
const SIZES = {phone: {width: 390, height: 844}, desktop: {width: 1360, height: 900}};
const MARKUP = '<img src=x onerror=alert(1)>';

const [executablePath, screenshotFolder, scheme] = process.argv.slice(2);
const answers = readline.createInterface({input: process.stdin})[Symbol.asyncIterator]();
const nodes = [];  // The page and the client are connected to the first one.
const errors = [];
let context;
let page;
let redis;

async function ask(...words) {
  console.log(`@${words.join(' ')}`);
  return JSON.parse((await answers.next()).value);
}

const see = (selector, hasText, tab = page) => tab.locator(selector, {hasText}).first().waitFor();
const control = (selector, name, tab = page) => tab.locator(selector).getByRole('button', {name});
const press = (...place) => control(...place).click();
const row = (node) => `#members tr:has-text("${node.id}")`;

async function openWindow() {
  const tab = await context.newPage();
  tab.on('pageerror', (error) => errors.push(error.stack));
  tab.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) errors.push(message.text());
  });
  await tab.goto(`${scheme}://127.0.0.1:${nodes[0].http}/`);
  return tab;
}

// A browser shows the title of the element under the pointer.
async function seeDisabled(selector, label, reason) {
  const button = page.locator(`${selector} button:disabled[title*="${reason}"]`, {hasText: label});
  await button.hover();
  assert.ok(await button.evaluate((element) => element.matches(':hover')));
}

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

async function find(text, {db = '0', glob = false, tab = page} = {}) {
  await tab.$eval('#keys form', (form, search) => {
    const {elements} = form;
    [elements.pattern.value, elements.db.value, elements.glob.checked] = search;
    form.requestSubmit();
  }, [text, db, glob]);
}

// The exact texts in a panel, once it has finished reading.
const shown = async (panel, selector) => (await turnPages(panel, selector, 0))[0];

async function keysFound(...search) {
  await find(...search);
  return shown('#keys', 'code');
}

async function open(key) {
  await find(key);
  await shown('#keys', 'code');
  await page.dispatchEvent('#keys .scroll button', 'click');
}

async function goTo(position) {
  await page.fill('#key [name=position]', String(position));
  await page.press('#key [name=position]', 'Enter');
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
  await see('#verdict', 'Healthy');
  for (const node of nodes) await see(row(node), /up to date.*B used.*B free/);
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
    [['RPUSH', 'jobs', ...Array(150).keys()], '1–100 of 150 elements'],
    [['SADD', 'regions', 'north'], 'north'],
    [['ZADD', 'scores', 1.5, 'anna'], 'anna1.5'],
    [['XADD', 'orders', '7-1', 'item', 'tea'], '7-1item tea'],
    [['SET', MARKUP, MARKUP], MARKUP],
  ];
  for (const [command] of cases) await redis.call(...command);
  await redis.copy('regions', 'elsewhere', 'DB', 1);
  await page.fill('#keys [name=db]', '1');
  await press('#keys', 'Find');
  await see('#keys', 'Keys 1–1 in DB 1');
  await press('#keys', 'elsewhere');
  await see('#key h2', 'elsewhere in DB 1');
  await find('');
  for (const [[, key], content] of cases) {
    await press('#keys', key);
    await see('#key > .content', content);
  }
  await see('#changes', MARKUP);
  assert.equal(await page.locator('img').count(), 0);
}

async function findsKeysByPrefixOrPattern() {
  const names = ['a*', 'a*b', 'a[1]', 'a\\', 'ab', '[a,b)'];
  await redis.mset(names.flatMap((name) => [name, 'x']));
  assert.deepEqual(await keysFound('a'), names.slice(0, 5));
  assert.deepEqual(await keysFound('a*'), ['a*', 'a*b']);
  for (const name of names.slice(1)) assert.deepEqual(await keysFound(name), [name]);
  await page.fill('#keys [name=pattern]', 'a*b');
  await page.getByLabel('Pattern', {exact: true}).check();
  assert.deepEqual(await shown('#keys', 'code'), ['a*b', 'ab']);
  for (const glob of [true, false]) assert.deepEqual(await keysFound('absent', {glob}), []);
  await see('#keys', 'No keys in DB 0 that begin with “absent”');
  await keysFound('ab');
  await redis.del('ab');
  await press('#keys', 'ab');
  await see('#key', 'does not exist');
  assert.deepEqual(await shown('#keys', 'code'), []);
}

async function showsTextAsText() {
  const text = 'a\tb\r\nc\n👩\u200d💻 می\u200cخواهم';
  await redis.set('text', `${text} \u202e ad\u200dmin \r\0`);
  await open('text');
  assert.deepEqual(await shown('#key', 'pre'),
      [String.raw`${text} \xe2\x80\xae ad\xe2\x80\x8dmin \x0d\x00`]);
  await redis.hset('texts', text, Buffer.from('\xff\n', 'latin1'));
  await open('texts');
  assert.deepEqual(await shown('#key', 'td code'), [text, '\\xff\\x0a']);
}

// Presses Next until the end, or `limit` times. Returns the texts of each page.
function turnPages(panel, selector, limit = Infinity) {
  return page.$eval(panel, async (root, [selector, limit]) => {
    for (const pages = []; ;) {
      while (root.ariaBusy === 'true') await new Promise(requestAnimationFrame);
      pages.push([...root.querySelectorAll(selector)].map((one) => one.textContent));
      const next = root.querySelector('.buttons button:last-child:enabled');
      if (!next || pages.length > limit) return pages;
      next.click();
    }
  }, [selector, limit]);
}

async function showsLongValuesInParts() {
  const text = `${'x'.repeat(65535)}\r\n${'€'.repeat(50000)}`;  // Both straddle the end of a part.
  await redis.set('long', text);
  await open('long');
  assert.equal((await turnPages('#key', 'pre')).join(''), text);
  await redis.setrange('huge', 1e8 - 3, 'end');
  await open('huge');
  await see('#key', '1–65,536 of 100,000,000 bytes');
  await goTo(1e8 - 3);
  assert.deepEqual(await shown('#key', 'pre'), ['\\x00end']);
  await redis.del('huge');
  // Together, they are too long for one reply.
  await redis.rpush('wide', text, ...Array(90).fill('y'.repeat(100000)));
  await open('wide');
  await see('#key', '1–10 of 91 elements');
  for (let part = 0; part < 4; part += 1) await page.dispatchEvent('#key td button', 'click');
  assert.equal((await shown('#key', 'td code'))[1], text);
  await redis.del('wide');
}

async function pagesThroughCollections() {
  const adders = {
    hash: (key, numbers) => redis.hset(key, numbers.flatMap((n) => [n, 'v'])),
    set: (key, numbers) => redis.sadd(key, numbers),
    list: (key, numbers) => redis.rpush(key, numbers),
    zset: (key, numbers) => redis.zadd(key, numbers.flatMap((n) => [n, n])),
    stream: (key, numbers) =>
      redis.pipeline(numbers.map((n) => ['xadd', key, `1-${n}`, 'n', n])).exec(),
  };
  const range = (start, length) => Array.from({length}, (_, i) => start + i);
  const count = await ask('elements');
  for (const [type, add] of Object.entries(adders)) {
    const firstColumn = 'td:first-child code';
    const few = type === 'hash' || type === 'set' ? 520 : 201;  // One scan returns up to 512.
    await add(type, range(0, few));
    await open(type);
    const all = (await turnPages('#key', firstColumn)).flat();
    assert.equal(new Set(all).size, few, type);
    for (let start = 0; start < count; start += 2000) await add(`${type}:big`, range(start, 2000));
    await open(`${type}:big`);
    const [first] = await turnPages('#key', firstColumn, 1);
    assert.ok((await page.textContent('#key')).includes(`of ${count.toLocaleString('en')} `));
    await page.dispatchEvent('#key .buttons > button:first-of-type', 'click');  // Previous
    assert.deepEqual(await shown('#key', firstColumn), first);
    if (type === 'list' || type === 'zset') {
      await goTo(count);
      assert.deepEqual(await shown('#key', firstColumn), [String(count - 1)]);
    }
    await redis.unlink(type, `${type}:big`);
  }
}

async function watchesExactlyOneBinaryKey() {
  const key = Buffer.from('conf\xff*', 'latin1');
  await redis.set(key, 'first');
  await find('conf');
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
}

async function pagesThroughKeys() {
  const names = Array.from({length: 2000}, (_, i) => `bulk:${i}`).sort();
  await find('bulk:');
  assert.deepEqual((await turnPages('#keys', 'code', 2)).flat(), names.slice(0, 300));
  await press('#keys', 'Previous');
  await see('#keys', 'Keys 101–200 in DB 0');
  await find('*k:*7', {glob: true});
  assert.deepEqual((await turnPages('#keys', 'code')).flat().sort(),
      names.filter((name) => name.endsWith('7')));
  // The search is stopped as soon as it shows its progress.
  await page.evaluate(() => new MutationObserver((_, observer) => {
    if (!/0 among 100 so far/.test(document.querySelector('#keys').textContent)) return;
    observer.disconnect();
    document.querySelector('#keys .content button').click();
  }).observe(document.querySelector('#keys'), {childList: true, subtree: true}));
  await page.fill('#keys [name=pattern]', '*üße');
  await press('#keys', 'Find');
  await see('#keys', 'No keys in DB 0 that match “*üße”, so far');
  assert.deepEqual((await turnPages('#keys', 'code')).flat(), ['grüße']);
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
  await see('#services tr:has-text("2 passing1 critical")', `refused ${MARKUP}check ${MARKUP}`);
  await see('#services tr:has-text("jobs")', 'TTL expired');
  assert.equal(await page.locator('#services tbody tr').count(), 3);
  assert.equal(await page.locator('img').count(), 0);
  await see('#verdict.warn', 'Failing services: 2 instances are not passing');
  await screenshots('services');
  await follow(MARKUP);
  await see('#services [data-title=Checks]', `critical${MARKUP} EXTERNALrefused ${MARKUP}`);
  await see('#services [data-title="Last failure"]', `check ${MARKUP}`);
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

async function showsChecksThatHaveNotRun() {
  const checks = [{external: true, name: 'probe'}];
  await redis.set('services/fresh/a', JSON.stringify({host: 'h:80', checks}));
  await follow('Services');
  await see('#services tr:has-text("fresh")', /^fresh11 not yet checked$/);
  await follow('fresh');
  await see('#services [data-title=Health]', 'not yet checked');
  await see('#services [data-title=Checks]', 'not yet checkedprobe');
  assert.equal(await page.locator('#services .good').count(), 0);
  await redis.set('services/_health/fresh/a/1', 'passing');
  await see('#services [data-title=Health] .good', 'passing');
  await redis.del('services/fresh/a');
  await follow('Cluster');
}

async function saysWhereABackupIs() {
  await press('#members', 'Back up');
  const place = new RegExp(` (/\\S+) on the machine of the node 127.0.0.1:${nodes[0].port} `);
  const [, folder] = (await page.textContent('#confirm p')).match(place);
  await press('#confirm', 'Back up');
  await see('#outcome.good', place);
  await see('#outcome.good', folder);
  assert.ok(existsSync(folder), folder);
}

async function runsActionsAfterConfirmation() {
  await press(row(nodes[1]), 'Remove');
  await press('#confirm', 'Cancel');
  assert.equal(await page.textContent('#outcome'), '');
  const learner = await ask('join');
  await ask('freeze', learner.index);
  await seeDisabled(row(learner), 'Promote', 'not answering');
  await ask('thaw', learner.index);
  await act(row(learner), 'Promote');
  await see('#outcome.good', 'RAFT PROMOTE');
  await see(`${row(learner)} .badge`, 'voter');
  await act(row(learner), 'Remove');
  await see('#outcome.good', 'RAFT REMOVE');
  await page.locator(row(learner)).waitFor({state: 'detached'});
}

// The banner has the words of the node.
async function seeWorstProblem(tone, name) {
  const field = (flat, wanted) => flat[flat.indexOf(wanted) + 1];
  const [worst] = field(await redis.call('RAFT', 'HEALTH'), 'problems');
  assert.equal(field(worst, 'problem'), name);
  const words = ['summary', 'consequence', 'remedy'].map((part) => field(worst, part));
  await see(`#verdict.${tone} li:first-child`, words.join(' '));
}

async function showsANoticeAsHealthy() {
  await seeWorstProblem('good', 'too_few_voters');
}

// Each window watches a key, and has two feeds. A browser has six connections to a node.
async function servesManyWindows(count = 3, meanwhile = () => {}) {
  const tabs = [page, ...await Promise.all(Array.from({length: count - 1}, openWindow))];
  const inAll = (action) => Promise.all(tabs.map(action));
  const writeAll = (value) => redis.mset(tabs.flatMap((_, index) => [`tab:${index}`, value]));
  const changeAll = async (value) => {
    await writeAll(value);
    for (const part of ['#key pre', '#key-changes', '#changes']) {
      await inAll((tab) => see(part, value, tab));
    }
  };
  await writeAll('opened');
  await inAll(async (tab, index) => {
    await tab.evaluate(() => new MutationObserver(() => {
      globalThis.alarm ||= /(This|The) node does not answer/.test(document.body.textContent);
    }).observe(document.body, {childList: true, subtree: true}));
    await find(`tab:${index}`, {tab});
    await control('#keys', `tab:${index}`, tab).dispatchEvent('click');
    await tab.dispatchEvent('#watch', 'click');
    await see('#key-changes', 'Waiting for changes', tab);
  });
  await changeAll('watched');
  await meanwhile(inAll);
  await tabs.at(-1).dispatchEvent('#changes form', 'submit');  // It takes the streams.
  await tabs.pop().close();
  await changeAll('still watched');
  await inAll(async (tab) => {
    await see('#verdict.good', 'Healthy', tab);
    assert.equal(await tab.evaluate(() => globalThis.alarm), false);
    assert.equal(await tab.locator('#key-changes tbody tr').count(), 2);
  });
  await inAll((tab) => tab === page || tab.close());
  await press('#key', 'Stop watching');
}

async function reportsAFrozenMemberInManyWindows() {
  const frozen = nodes[await ask('leader') === 1 ? 2 : 1];
  await servesManyWindows(7, async (inAll) => {
    await ask('freeze', frozen.index);
    await inAll((tab) => see('#verdict.warn li', `${frozen.port} does not answer`, tab));
    await seeWorstProblem('warn', 'member_down');
    await see(`${row(frozen)}:has(.problem)`, /not answering.*member down/);
    assert.equal(await page.locator('#members tr:has(.problem)').count(), 1);
    await seeDisabled(row(frozen), 'Make leader', 'not answering');
    assert.ok(await control(row(frozen), 'Remove').isEnabled());
    await ask('thaw', frozen.index);
  });
}

async function reportsRefusedWrites() {
  const clients = nodes.map((node) => new Redis(node.port, '127.0.0.1'));
  const demand = (bytes) =>
    Promise.all(clients.map((client) => client.config('SET', 'storage.min_free_bytes', bytes)));
  await demand(2 ** 40);
  await assert.rejects(async () => {
    for (const end = Date.now() + WAIT_MS; Date.now() < end;) await redis.append('filler', 'x');
  }, /NOSPACE/);
  await see('#verdict.bad', 'Critical');
  await seeWorstProblem('bad', 'writes_refused');
  for (const node of nodes) await see(`${row(node)} .problem.bad`, 'writes refused');
  await screenshots('no-space');
  await page.setViewportSize({width: 390, height: 500});
  assert.ok((await page.locator('#verdict').boundingBox()).height < 200);
  assert.ok(await page.$eval('#verdict ul', (list) => list.scrollHeight > list.clientHeight));
  await page.setViewportSize(SIZES.desktop);
  await demand(2 ** 26);
  await see('#verdict.good', 'Healthy');
  for (const client of clients) client.disconnect();
}

async function followsATransferAndAFailOver() {
  const target = nodes[await ask('leader') === 1 ? 2 : 1];
  await act(row(target), 'Make leader');
  await see(`${row(target)} .badge`, 'leader');
  await ask('kill', target.index);
  await see(`${row(nodes[await ask('leader')])} .badge`, 'leader');
  await see('#verdict', `${target.port} does not answer`);
  await redis.set('state', 'failed over');
  await see('#changes', 'failed over');
}

async function reportsOutagesAndRecovers() {
  await ask('kill', 1);
  await ask('kill', 2);
  await see('#verdict.bad li', /leader/i);
  await see('#members', /not answering.*not answering/s);
  await seeDisabled(row(nodes[1]), 'Remove', 'needs a leader');
  await find('stat');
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
  await seeDisabled('#members', 'Back up', 'unknown');
  for (const node of nodes) await ask('start', node.index);
  await ask('leader');
  await redis.connect();
  await redis.set('state', 'recovered');
  await see('#changes', 'recovered');
  await see('#verdict', 'Healthy');
}

async function logIn(user, password) {
  await page.fill('#login [name=user]', user);
  await page.fill('#login [name=password]', password);
  await press('#login', 'Log in');
}

async function logsInWithAPassword() {
  await redis.acl('SETUSER', 'default', 'resetpass', '>secret');
  await see('#verdict', 'Log in');
  await logIn('default', 'secret');
  await see('#verdict.good', 'Healthy');
}

async function limitsARestrictedUser() {
  const rules = ['~app:*', '~services/jobs/*', '&*', '+@read', '+@pubsub', '+@connection', '+info'];
  await redis.acl('SETUSER', 'viewer', 'on', '>sésame', ...rules);
  await redis.acl('SETUSER', 'default', 'resetpass', '>secret');
  await logIn('viewer', 'wrong');
  await see('#login', 'Wrong user or password');
  await screenshots('login');
  await logIn('viewer', 'sésame');
  await see('#verdict.muted', 'Health unknown: this user may not run RAFT HEALTH');
  assert.doesNotMatch(await page.title(), /Healthy/);
  await see('#slow', 'No permission');
  await see('#key', 'No permission');
  await see('#changes', 'Waiting for changes');
  await redis.mset('private', 'hidden', 'app:mode', 'visible');
  await see('#changes', 'visible');
  assert.doesNotMatch(await page.textContent('#changes'), /private/);
  assert.deepEqual(await keysFound(''), ['app:mode', 'services/jobs/a']);
  await seeDisabled('#members', 'Back up', 'may not run RAFT HEALTH');
  await follow('Services');
  await see('#services tr:only-child', 'jobs1unknown');
  await follow('Cluster');
  await press('header', 'Log out');
  await redis.acl('SETUSER', 'viewer', '+raft|health', '+raft|transfer', '-fetchall');
  await logIn('viewer', 'sésame');
  await see('#verdict.good', 'Healthy');
  await seeDisabled('#members', 'Back up', 'may not run RAFT BACKUP');
  await seeDisabled(row(nodes[1]), 'Remove', 'may not run RAFT REMOVE');
  await see('#members button:enabled', 'Make leader');
  assert.deepEqual(await keysFound('app:'), ['app:mode']);
}

const RUNS = {
  http: {
    size: 3,
    steps: [
      showsMembersAndPlots, browsesEveryType, findsKeysByPrefixOrPattern, showsTextAsText,
      watchesExactlyOneBinaryKey, boundsTheFeed, pagesThroughKeys, showsServicesAndTheirHealth,
      showsChecksThatHaveNotRun, runsActionsAfterConfirmation, saysWhereABackupIs,
      reportsAFrozenMemberInManyWindows, reportsRefusedWrites, followsATransferAndAFailOver,
      reportsOutagesAndRecovers, showsLongValuesInParts, pagesThroughCollections,
      limitsARestrictedUser,
    ],
  },
  https: {
    size: 1,
    steps: [showsANoticeAsHealthy, saysWhereABackupIs, servesManyWindows, logsInWithAPassword],
  },
};

async function main() {
  const {size, steps} = RUNS[scheme];
  while (nodes.length < size) nodes.push(await ask('join'));
  redis = new Redis(nodes[0].port, '127.0.0.1');
  const args = ['--disable-gpu', '--disable-quic', '--disable-background-networking',
    '--process-per-site'];
  const browser = await chromium.launch({executablePath, args});
  // The windows of one context share their connections. Small ones take less time to draw.
  context =
      await browser.newContext({viewport: {width: 200, height: 150}, ignoreHTTPSErrors: true});
  context.setDefaultTimeout(WAIT_MS);
  page = await openWindow();
  await page.setViewportSize(SIZES.desktop);
  try {
    for (const step of steps) {
      const start = Date.now();
      await step();
      assert.deepEqual(errors, []);
      console.log(`ok   ${step.name} (${Date.now() - start} ms)`);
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
