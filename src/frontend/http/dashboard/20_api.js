// Requests to the node, and the login. The password stays in memory and is gone after a reload.

const REQUEST_TIMEOUT_MS = 8000;
const POLL_MS = 1000;
const DENIED_POLL_MS = 15000;  // Each refusal counts as an error and appears in ACL LOG.

const login = {authorization: '', changes: new EventTarget()};

// A browser opens at most six connections to the node, for all of its windows together. So each
// window tells the others when the node has answered, and only one window holds streams open.
class Windows extends EventTarget {
  channel = new BroadcastChannel('kvorum');
  answeredAt = 0;
  claim = 0;  // When this window took the right to stream, or 0 if it lacks that right.

  constructor() {
    super();
    this.channel.onmessage = ({data: {answeredAt, claim, released}}) => {
      if (answeredAt) this.answeredAt = answeredAt;
      if (claim > this.claim) this.setClaim(0);
      if (released) this.takeStreams();
    };
    addEventListener('focus', () => this.takeStreams());
    addEventListener('pagehide', () => this.releaseStreams());
    document.addEventListener('visibilitychange',
        () => document.hidden ? this.releaseStreams() : this.takeStreams());
  }

  noteAnswer() {
    this.answeredAt = Date.now();
    this.channel.postMessage({answeredAt: this.answeredAt});
  }

  takeStreams() {
    if (document.hidden) return;
    this.setClaim(Date.now() + Math.random());  // The fraction breaks ties.
    this.channel.postMessage({claim: this.claim});
  }

  releaseStreams() {
    if (this.claim) this.channel.postMessage({released: true});
    this.setClaim(0);
  }

  setClaim(claim) {
    const lost = this.claim && !claim;
    this.claim = claim;
    if (lost) this.dispatchEvent(new Event('yield'));
  }
}

const windows = new Windows();

// The node answered with an error. `denied` means that another user might succeed.
class Refusal extends Error {
  constructor(message, status) {
    super(message);
    this.needsLogin = status === 401;
    this.denied = this.needsLogin || message.startsWith('NOPERM');
  }
}

class NoAnswer extends Error {
  message = 'The node does not answer.';
}

function noAnswer() {
  throw new NoAnswer();
}

async function request(path, {body, signal, authorization = login.authorization} = {}) {
  const start = Date.now();
  const response = await fetch(path, {
    method: body ? 'POST' : 'GET',
    headers: {'content-type': 'application/json', ...(authorization && {authorization})},
    body: JSON.stringify(body),
    credentials: 'omit',  // Suppresses the browser's own password prompt.
    cache: 'no-store',
    signal: signal ?? AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  }).catch((error) => {
    // The request may have spent its time in the browser, waiting for a connection.
    const alive = error.name === 'TimeoutError' && windows.answeredAt > start + POLL_MS;
    throw alive ? new Error('The request has timed out.') : new NoAnswer();
  });
  windows.noteAnswer();
  if (response.ok) return response;
  if (response.status === 401) {
    if (authorization === login.authorization) askForLogin();
    throw new Refusal('Log in to see this.', response.status);
  }
  const text = await response.text().catch(noAnswer);
  const message = text.startsWith('{') ? JSON.parse(text).error : text.trim();
  throw new Refusal(readable(message || `HTTP status ${response.status}`), response.status);
}

// Runs commands on one connection. Returns their replies, or throws the first error among them.
async function commands(body, options) {
  const response = await request('api/commands', {body, ...options});
  const replies = await response.json().catch(noAnswer);
  const failed = replies.find((reply) => reply?.error);
  if (failed) throw new Refusal(readable(failed.error, Infinity));
  return replies;
}

// Waits before a request is repeated. A login ends the wait.
function pause(error) {
  return new Promise((resolve) => {
    const timer = setTimeout(wake, error?.denied ? DENIED_POLL_MS : POLL_MS);
    login.changes.addEventListener('change', wake);
    function wake() {
      clearTimeout(timer);
      login.changes.removeEventListener('change', wake);
      resolve();
    }
  });
}

// Keeps panels up to date. Each source has its own loop, so a slow one does not delay the others.
async function poll(panels, refresh) {
  for (;;) {
    const {authorization} = login;
    const error = await refresh().then(() => null, (thrown) => thrown);
    if (authorization !== login.authorization) continue;
    panels.forEach((panel) => error ? panel.fail(error) : panel.note(''));
    await pause(error);
  }
}

function askForLogin() {
  if (!$('#login').open) $('#login').showModal();
}

async function logIn(event) {
  event.preventDefault();
  const {user, password} = event.target.elements;
  const authorization = `Basic ${btoa(toBytes(`${user.value}:${password.value}`))}`;
  try {
    await request('api/commands', {body: [['PING']], authorization});
  } catch (error) {
    $('#login .note').textContent = error.needsLogin ? 'Wrong user or password.' : explain(error);
    return;
  }
  login.authorization = authorization;
  password.value = '';
  $('#login .note').textContent = '';
  $('#account').textContent = `Log out ${user.value}`;
  $('#login').close();
  login.changes.dispatchEvent(new Event('change'));
}

function startLogin() {
  $('#login form').onsubmit = logIn;
  $('#login form').onreset = () => $('#login').close();
  $('#account').onclick = () => login.authorization ? location.reload() : askForLogin();
}
