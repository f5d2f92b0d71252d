// The key browser. It reads one page of keys at a time. 75_values.js shows their values.

const PAGE_SIZE = 100;
const SCAN_COUNT_MAX = 10000;

const literalPattern = (bytes) => bytes.replace(/[*?[\]\\]/g, '\\$&');

// Shows the result of `load(read)` in a panel, unless a later call for that panel has
// superseded it. `read` runs commands in `db`. Without a leader, it reads the node's own copy.
async function browse(panel, db, load) {
  const local = leaderless();
  const setup = db === '0' ? [] : [['SELECT', db]];
  if (local) setup.push(['CLIENT', 'CONSISTENCY', 'EVENTUAL']);
  const read = async (...list) => {
    const replies = await commands([...setup, ...list.map((words) => words.map(String))]);
    if (panel.latestLoad !== load) throw new Error('superseded');
    return replies.slice(setup.length);
  };
  panel.latestLoad = load;
  panel.root.ariaBusy = true;
  try {
    panel.content.replaceChildren(...await load(read));
    panel.note(local ? 'Read without a leader: this may be out of date.' : '');
  } catch (error) {
    if (panel.latestLoad === load) panel.fail(error);
  }
  if (panel.latestLoad === load) panel.root.ariaBusy = false;
}

// A summary with Previous and Next. Each of them is a function, or false if there is no such page.
function pager(summary, previous, next, ...controls) {
  const turn = (label, go) => Object.assign(button(label, go), {disabled: !go});
  const turns =
      element('div', 'buttons', ...controls, turn('Previous', previous), turn('Next', next));
  turns.hidden = !previous && !next;
  return element('div', 'bar', element('span', 'muted grow', summary), turns);
}

// Both searches return a page of keys, and the cursor of the next page or null.
async function fetchPage(read, pattern, after) {
  const start = after === undefined ? [] : ['AFTER', after];
  const [[, entries]] =
      await read(['FETCHALL', pattern, ...start, 'COUNT', PAGE_SIZE + 1, 'NOVALUES']);
  const keys = entries.slice(0, PAGE_SIZE).map(([key]) => key);
  return {keys, next: entries.length > PAGE_SIZE ? keys.at(-1) : null};
}

// The steps grow while matches are rare. A step with too many is repeated as a smaller one.
async function scanPage(read, pattern, cursor = '0', onProgress) {
  const keys = [];
  let [count, searched] = [PAGE_SIZE, 0];
  for (;;) {
    const [[next, found]] = await read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', count]);
    if (found.length > PAGE_SIZE && count > PAGE_SIZE) {
      count /= 10;
      continue;
    }
    keys.push(...found);
    [cursor, searched] = [next, searched + count];
    if (next === '0' || keys.length >= PAGE_SIZE || !onProgress(searched, keys.length)) break;
    if (found.length * 10 < PAGE_SIZE) count = Math.min(count * 10, SCAN_COUNT_MAX);
  }
  return {keys: keys.sort(), next: cursor === '0' ? null : cursor};
}

class KeyBrowser {
  list = new Panel('#keys');
  value = new Panel('#key');
  changes = new Panel('#key-changes');
  feed = null;

  // `page` has its cursor, the number of keys `before` it, and the `previous` page.
  find(search, page = {before: 0}) {
    const {db, text, glob} = search;
    const pattern = glob ? text || '*' : `${literalPattern(text)}*`;
    const condition = text && ` that ${glob ? 'match' : 'begin with'} “${readable(text)}”`;
    const subject = `in DB ${db}${condition}`;
    let stopped = false;
    const stop = button('Stop', () => stopped = true);
    const searching = `Searching for keys ${subject}`;
    const status = element('span', 'muted grow', `${searching}…`);
    const onProgress = (searched, found) => {
      status.textContent = `${searching}: ${found} among ${formatCount(searched)} so far…`;
      stop.hidden = false;
      return !stopped;
    };
    stop.hidden = true;
    this.list.note('');
    this.list.content.replaceChildren(element('div', 'bar', status, stop));
    const load = async (read) => {
      const scan = () => scanPage(read, pattern, page.cursor, onProgress);
      if (glob || search.scans) return scan();
      return fetchPage(read, pattern, page.cursor).catch((error) => {
        // Some users may only SCAN, and etcd's database has no FETCHALL.
        if (page.previous || !/^(NOPERM|ERR)/.test(error.message)) throw error;
        search.scans = true;
        return scan();
      });
    };
    browse(this.list, db, async (read) => {
      const {keys, next} = await load(read).finally(() => status.parentNode.remove());
      const end = page.before + keys.length;
      const following = {cursor: next, before: end, previous: page};
      const none = page.previous ? 'No more keys' : 'No keys';
      const summary = `${keys.length ? `Keys ${page.before + 1}–${end}` : none} ${subject}`;
      return [
        pager(stopped && next ? `${summary}, so far` : summary,
            page.previous && (() => this.find(search, page.previous)),
            next !== null && (() => this.find(search, following))),
        element('div', 'scroll', ...keys.map((key) => this.keyButton(db, key))),
      ];
    });
  }

  keyButton(db, key) {
    const item = button(code(key || '""'), () => this.open(db, key, () => item.remove()));
    return item;
  }

  open(db, key, onMissing) {
    this.setFeed(null);
    this.value.note('');
    this.value.content.replaceChildren(element('p', 'muted', 'Reading…'));
    $('#key h2').replaceChildren(element('bdi', '', readable(key)),
        element('span', 'muted', ` in DB ${db}`));
    const view = new ValueView(this.value, db, key, onMissing);
    this.view?.close();
    this.view = view;
    $('#watch').hidden = false;
    $('#watch').onclick = () => this.setFeed(
        this.feed ? null : new Feed(this.changes, db, literalPattern(key), () => view.refresh()));
    view.load();
  }

  setFeed(feed) {
    this.feed?.stop();
    this.feed = feed;
    this.changes.root.hidden = !feed;
    $('#watch').textContent = feed ? 'Stop watching' : 'Watch';
  }
}

function startKeys() {
  const browser = new KeyBrowser();
  const {db, pattern, glob} = $('#keys form').elements;
  const find = (event) => {
    event?.preventDefault();
    pattern.placeholder = glob.checked ? 'such as user:*:name' : 'begins with';
    browser.find({db: db.value, text: toBytes(pattern.value), glob: glob.checked});
  };
  $('#keys form').onsubmit = find;
  glob.onchange = () => $('#keys form').requestSubmit();
  login.changes.addEventListener('change', () => {
    browser.setFeed(null);
    browser.view?.load();
    find();
  });
  find();
}
