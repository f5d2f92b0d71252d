// Live lists of changes. A feed resumes after a lost connection. Under heavy writes it disconnects
// and skips ahead, which bounds the work of both the browser and the node. In a window that may not
// hold streams open, it makes a short visit every second, and catches up from the history.

const FEED_ROWS_MAX = 100;
const FEED_BYTES_PER_SECOND_MAX = 256 * 1024;
const FEED_RENDER_MS = 250;
const FEED_SILENCE_MS = 15000;  // A node that has a leader sends `sync` every five seconds.
const FEED_VISIT_MS_MAX = 500;

class Feed {
  // `onChange` is called, at a limited rate, whenever the watched keys may have changed.
  constructor(panel, db, pattern, onChange = () => {}) {
    Object.assign(this, {panel, onChange, rows: [], after: '', stopped: false});
    this.path = `api/events?db=${db}&pattern=${percentEncoded(pattern)}`;
    panel.note('');
    panel.show();
    windows.takeStreams();
    this.run();
  }

  stop() {
    this.stopped = true;
    this.connection?.abort();
    clearTimeout(this.renderTimer);
  }

  async run() {
    while (!this.stopped) {
      const error = document.hidden ? null : await this.connect();
      if (this.stopped) return;
      if (error?.message.includes('COMPACTED')) {
        this.skip('The history no longer has these changes.');
      } else if (error) {
        this.panel.fail(error);
      }
      await pause(error);
    }
  }

  // Follows one stream to its end. Returns the error that ended it, if any.
  async connect() {
    const connection = this.connection = new AbortController();
    const {signal} = connection;
    this.restartSilenceTimer();
    try {
      const path = this.after ? `${this.path}&after=${this.after}` : this.path;
      const response = await request(path, {signal});
      this.panel.note('');
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      const yielded = new Promise((resolve) => {
        const leaveSoon = () => setTimeout(resolve, FEED_VISIT_MS_MAX);
        windows.addEventListener('yield', leaveSoon, {signal});
        if (!windows.claim) leaveSoon();
      });
      await Promise.race([this.read(reader), yielded]);
      return null;
    } catch (error) {
      return error instanceof Refusal ? error : new Error('The feed is interrupted. Reconnecting…');
    } finally {
      clearTimeout(this.silenceTimer);
      connection.abort();
    }
  }

  restartSilenceTimer() {
    clearTimeout(this.silenceTimer);
    this.silenceTimer = setTimeout(() => this.connection.abort(), FEED_SILENCE_MS);
  }

  async read(reader) {
    let [partial, bytes, since] = ['', 0, Date.now()];
    this.synced = false;
    while (windows.claim || !this.synced) {
      const {done, value} = await reader.read();
      if (done || this.stopped) throw new NoAnswer();
      this.restartSilenceTimer();
      const lines = (partial + value).split('\n');
      partial = lines.pop();
      for (const line of lines) {
        if (line.startsWith('data:')) this.receive(JSON.parse(line.slice('data:'.length)));
      }
      if (Date.now() - since > 1000) [bytes, since] = [0, Date.now()];
      bytes += value.length;
      if (Math.max(bytes, partial.length) > FEED_BYTES_PER_SECOND_MAX) {
        return this.skip('Too much data to show. Some changes are left out here.');
      }
    }
  }

  receive({id, event, key, value, error}) {
    if (error) throw new Refusal(error);
    if (event === 'lost') return this.skip('The history no longer has these changes.');
    if (!this.after) this.renderSoon();  // From here on, no change is missed.
    this.after = id;
    this.synced = event === 'sync';
    if (!this.synced) this.add({id, event, key, value});
  }

  skip(reason) {
    this.after = '';
    if (this.rows[0]?.event === 'skipped') this.rows.shift();
    this.add({id: '', event: 'skipped', value: reason});
  }

  add(change) {
    this.rows.unshift(change);
    if (this.rows.length > FEED_ROWS_MAX) this.rows.pop();
    this.renderSoon();
  }

  renderSoon() {
    this.renderTimer ??= setTimeout(() => {
      this.renderTimer = null;
      const rows = this.rows.map(({id, event, key, value}) => [
        element('span', 'muted', id),
        element('span', id ? 'accent' : 'warn', event),
        code(key ?? ''),
        code(value ?? ''),
      ]);
      this.panel.show(table(['Id', 'Event', 'Key', 'Value'], rows, 'Waiting for changes.'));
      this.onChange();
    }, FEED_RENDER_MS);
  }
}

function startChanges() {
  const panel = new Panel('#changes');
  const {db, pattern} = $('#changes form').elements;
  let feed = null;
  const follow = (event) => {
    event?.preventDefault();
    feed?.stop();
    feed = new Feed(panel, db.value, toBytes(pattern.value));
  };
  $('#changes form').onsubmit = follow;
  $('#pause').onclick = () => {
    feed.stop();
    panel.note('Paused. Press Follow to see new changes.');
  };
  login.changes.addEventListener('change', follow);
  follow();
}
