// The page of services (#/services), and that of one service (#/services/<name>). The node filters
// and counts, so the browser gets one page of rows however large the registry is.
/* global $, DENIED_POLL_MS, Panel, button, code, element, formatTime, leaderless, login, noAnswer,
   percentEncoded, readable, request, showFailingInstances, table, toBytes */

const SERVICE_ROWS = 50;
const SERVICES_PAUSE_MS = 2000;
const SERVICES_TIMEOUT_MS = 120000;
// Each refresh reads the registry, so the pause is at least this many times as long as the read.
const SERVICES_PAUSE_FACTOR = 10;
const HEALTH_STYLES = {passing: 'good', pending: 'muted', warning: 'warn', critical: 'bad'};
const LEFT_OUT = 'A hash or set is too large to show. Give each instance its own key.';

const link = (href, content) => Object.assign(element('a', '', content), {href});
const healthBadge = (health, prefix = '') => element('span',
    `badge ${HEALTH_STYLES[health] ?? 'muted'}`,
    prefix + (health === 'pending' ? 'not yet checked' : health));
// `pending` means passing only for lack of a result.
const shownHealth = ({health, pending}) => pending ? 'pending' : health;
const checkOutput = (bytes) => Object.assign(code(bytes), {title: readable(bytes, Infinity)});

const onNode = (node) => node ? ` on ${readable(node)}` : '';

// The present reason, or else the last one.
function failureCell(instance, ...notes) {
  const {health, output, maintenance, failing_check: check, last_failure: last} = instance;
  const fails = health !== 'passing';
  if (!fails && !last) return [];
  const reason = fails ? output : last.output;
  if (fails && check) notes.unshift(`check ${readable(check)}`);
  if (maintenance) notes.push('in maintenance');
  if (last?.output === reason) notes.push(formatTime(new Date(last.time_ms)));
  if (!fails && !instance.pending) notes.push('passing again');
  return [checkOutput(reason), element('small', '', notes.join(' · '))];
}

function serviceRow(service, known) {
  const {name, worst, passing, pending, warning, critical} = service;
  const numbers = {passing: passing - pending, pending, warning, critical};
  const counts = Object.entries(numbers).filter(([, number]) => number > 0)
      .map(([health, number]) => healthBadge(health, `${number} `));
  if (service.left_out) counts.push(element('small', 'warn', LEFT_OUT));
  return [
    link(`#/services/${percentEncoded(name)}`, code(name)),
    service.left_out ? 'many' : String(passing + warning + critical),
    known ? counts : healthBadge('unknown'),
    known && worst ?
      failureCell(worst, `instance ${readable(worst.id ?? worst.name)}${onNode(worst.node)}`) : [],
  ];
}

function checkLine(check, known) {
  const {id, name, kind, target, output} = check;
  return element('div', '', healthBadge(known ? shownHealth(check) : 'unknown'),
      code([name || id, kind.toUpperCase(), target].filter(Boolean).join(' ')),
      element('small', '', known ? checkOutput(output) : ''));
}

function instanceRow(instance, known) {
  const {name, address, priority, weight, tags, meta, checks, problem, maintenance} = instance;
  const {id, node} = instance;
  const health = maintenance ? 'maintenance' : shownHealth(instance);
  const pairs = Object.entries(meta).map((pair) => pair.join('='));
  return [
    [
      code(id ?? name),
      element('small', '', onNode(node).trim()),
      element('small', 'warn', problem && `The value ${readable(problem)}.`),
    ],
    [code(address), element('small', '', `priority ${priority} · weight ${weight}`)],
    healthBadge(known ? health : 'unknown'),
    [
      ...tags.map((tag) => element('span', 'badge accent', code(tag))),
      ...pairs.map((pair) => element('small', '', code(pair))),
    ],
    checks.map((check) => checkLine(check, known)),
    known ? failureCell(instance) : [],
  ];
}

class ServicesPage {
  panel = new Panel('#services');
  form = $('#services form');
  mayRead = new Map();  // By the prefix of an instance's states.

  navigate() {
    const [, page, name] = location.hash.split('/');
    this.visible = page === 'services';
    this.service = name?.replace(/%([\da-f]{2})/gi, (_, n) => String.fromCharCode(parseInt(n, 16)));
    $('#overview').hidden = this.visible;
    $('#registry').hidden = !this.visible;
    $('nav a:first-child').setAttribute('aria-current', !this.visible);
    $('nav a:last-child').setAttribute('aria-current', this.visible);
    $('#services h2').replaceChildren(...this.service ?
      [link('#/services', 'Services'), ' / ', readable(this.service)] : ['Services']);
    const placeholder = this.service ? 'name, node, address or tag' : 'name';
    Object.assign(this.form.elements.pattern, {value: '', placeholder});
    this.mayRead.clear();
    showFailingInstances(this.visible ? null : 0);
    this.find();
  }

  find() {
    const {pattern, failing} = this.form.elements;
    this.filter = `match=${percentEncoded(toBytes(pattern.value.trim()))}`;
    if (failing.checked) this.filter += '&at_least=warning';
    this.turnTo(0);
  }

  turnTo(offset) {
    this.offset = offset;
    this.panel.note('');
    this.panel.show(element('p', 'muted', 'Reading…'));
    this.refresh();
  }

  async refresh() {
    clearTimeout(this.timer);
    this.reading?.abort();
    const reading = this.reading = new AbortController();
    if (!this.visible || document.hidden) return;
    this.timer = setTimeout(() => reading.abort(), SERVICES_TIMEOUT_MS);
    const start = performance.now();
    const {page, error} = await this.load(reading.signal)
        .then((loaded) => ({page: loaded}), (thrown) => ({error: thrown}));
    if (reading !== this.reading) return;
    const rest = page ? SERVICES_PAUSE_FACTOR * (performance.now() - start) : 0;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.refresh(),
        Math.max(rest, error?.denied ? DENIED_POLL_MS : SERVICES_PAUSE_MS));
    showFailingInstances(page && !page.known.includes(false) ? page.failing : null);
    if (error) return this.panel.fail(error);
    if (page.rows.length === 0 && this.offset > 0) return this.turnTo(0);
    this.render(page);
  }

  async load(signal) {
    const local = leaderless();
    const route = this.service ? `instances?service=${percentEncoded(this.service)}&` : 'services?';
    const query = `${this.filter}&offset=${this.offset}${local ? '&consistency=eventual' : ''}`;
    const page = await (await request(`api/${route}${query}`, {signal})).json().catch(noAnswer);
    const states = page.rows.map((row) => (row.worst ?? row).states);
    await this.askPermissions(states.filter((key) => key && !this.mayRead.has(key)), local, signal);
    return {...page, local, known: states.map((key) => this.mayRead.get(key) ?? true)};
  }

  // A listing omits the states that the user may not read, and their instances would look healthy.
  async askPermissions(prefixes, local, signal) {
    if (prefixes.length === 0) return;
    const setup = local ? [['CLIENT', 'CONSISTENCY', 'EVENTUAL']] : [];
    const body = [...setup, ...prefixes.map((prefix) => ['FETCH', `${prefix}_maintenance`])];
    const replies = await (await request('api/commands', {body, signal})).json().catch(noAnswer);
    replies.slice(setup.length).forEach((reply, index) =>
      this.mayRead.set(prefixes[index], !/^NOPERM.* key$/s.test(reply.error ?? '')));
  }

  render({rows, total, known, local, left_out: leftOut}) {
    const [noun, cells, titles] = this.service ?
      ['instances', instanceRow, ['Instance', 'Address', 'Health', 'Tags', 'Checks']] :
      ['services', serviceRow, ['Service', 'Instances', 'Health']];
    const end = this.offset + rows.length;
    const turn = (label, step, disabled) =>
      Object.assign(button(label, () => this.turnTo(this.offset + step)), {disabled});
    const pager = element('div', 'buttons',
        element('span', 'muted grow', `${this.offset + 1}–${end} of ${total} ${noun}`),
        turn('Previous', -SERVICE_ROWS, this.offset === 0),
        turn('Next', SERVICE_ROWS, end >= total));
    pager.hidden = total <= SERVICE_ROWS;
    const lines = rows.map((row, index) => cells(row, known[index]));
    this.panel.show(table([...titles, 'Last failure'], lines, `No ${noun} found.`), pager);
    this.panel.note([
      local && 'Read without a leader: this may be out of date.',
      known.includes(false) && 'To see health, you need to read the keys under _health/.',
      leftOut && LEFT_OUT,
    ].filter(Boolean).join(' '));
  }
}

// eslint-disable-next-line no-unused-vars -- 90_start.js calls it
function startServices() {
  const page = new ServicesPage();
  page.form.onsubmit = (event) => {
    event.preventDefault();
    page.find();
  };
  page.form.elements.failing.onchange = () => page.find();
  window.addEventListener('hashchange', () => page.navigate());
  document.addEventListener('visibilitychange', () => page.refresh());
  login.changes.addEventListener('change', () => page.navigate());
  page.navigate();
}
