// The members, the buttons that change the cluster, and the verdict at the top of the page.

const SILENT_TICKS = 100;
const LAG_WARNING_ENTRIES = 1000;
const LAG_WARNING_MS = 1000;  // Many entries are always on their way to a distant replica.
const DISK_WARNING_BYTES = 2 ** 30;
const ACTION_TIMEOUT_MS = 3600 * 1000;  // A backup copies the whole store.

// The latest replies to INFO and RAFT MEMBERS. Each is null if its last request failed.
const cluster = {info: null, infoError: null, answeredAt: null, members: null};

const leaderless = () => cluster.info !== null && !(Number(cluster.info.raft_leader_id) > 0);

// Returns what is wrong with a member, or '' if it is healthy.
function trouble(member) {
  if (member.lag === 'unknown') return member.reachable === 'no' ? 'not reachable' : 'unknown';
  if (Number(member.last_contact_ticks) > SILENT_TICKS) return 'not answering';
  const behind = member.kind === 'replica' ? Number(member.lag_ms) > LAG_WARNING_MS :
    Number(member.lag) > LAG_WARNING_ENTRIES;
  if (behind) return 'behind';
  if (Number(member.disk_free_bytes) < DISK_WARNING_BYTES) return 'low on disk space';
  return '';
}

function verdict() {
  const {info, infoError, answeredAt, members} = cluster;
  if (infoError instanceof NoAnswer) {
    const age = answeredAt ? ` The data below is from ${formatTime(answeredAt)}.` : '';
    return ['bad', `This node does not answer.${age} Try the dashboard of another member.`];
  }
  if (infoError?.needsLogin) return ['muted', 'Log in to see the cluster.'];
  if (leaderless()) {
    const lost = (members ?? []).filter((member) => member.reachable === 'no');
    const names = lost.map((member) => member.peer_address || member.id).join(', ');
    return ['bad', 'No leader: this node cannot serve writes or consistent reads. ' +
        (names ? `It cannot reach ${names}. ` : '') +
        'Check that a majority of the voters are running and can reach each other.'];
  }
  if (!members?.length || members.some((member) => trouble(member) === 'unknown')) {
    return ['muted', `${info ? 'This node knows a leader. ' : ''}The members' health is unknown.`];
  }
  const problems = members.filter(trouble).map((one) => `${one.client_address} is ${trouble(one)}`);
  if (problems.length > 0) return ['warn', `Degraded: ${problems.join('; ')}.`];
  if (members.length === 1) return ['good', 'Healthy: a single node, without redundancy.'];
  return ['good', `Healthy: all ${members.length} members are up to date.`];
}

// On the pages of services, this many are not passing. It is null while that is unknown.
let failingInstances = 0;

// A healthy cluster gets no green banner above services that fail, or that may.
function verdictWithServices() {
  const [tone, text] = verdict();
  if (tone !== 'good' || failingInstances === 0) return [tone, text];
  if (failingInstances === null) return ['muted', text];
  const subject = failingInstances === 1 ? 'instance is' : 'instances are';
  return ['warn', `Failing services: ${formatCount(failingInstances)} ${subject} not passing. ` +
      'The cluster itself is healthy.'];
}

// eslint-disable-next-line no-unused-vars -- 80_services.js calls it
function showFailingInstances(count) {
  failingInstances = count;
  if (cluster.members) showVerdict();
}

function showVerdict() {
  const [tone, text] = verdictWithServices();
  $('#verdict').className = tone;
  patch($('#verdict'), [new Text(text)]);
  document.title = `${text.split(/[:.]/)[0]} · kvorum`;
}

async function runAction(command) {
  const report = (className, text) => Object.assign($('#outcome'),
      {className, textContent: `${formatTime(new Date())} · ${command.join(' ')} · ${text}`});
  report('muted', 'Running…');
  try {
    const [reply] = await commands([command], {signal: AbortSignal.timeout(ACTION_TIMEOUT_MS)});
    const text = readable(typeof reply === 'string' ? reply : JSON.stringify(reply), Infinity);
    report('good', text === 'OK' || command.includes(text) ? 'Done.' : `Done: ${text}`);
  } catch (error) {
    const doubt = error instanceof NoAnswer ? ' The command may still have taken effect.' : '';
    report('bad', explain(error) + doubt);
  }
}

function confirmAction({label, effect, tone = ''}, subject, command) {
  $('#question').textContent = `${label}: ${subject}`;
  $('#confirm p').textContent = effect;
  $('#confirm pre').textContent = command.join(' ');
  Object.assign($('#confirm [value=yes]'),
      {textContent: label, className: `primary ${tone}`, onclick: () => runAction(command)});
  $('#confirm').showModal();
}

const MEMBER_ACTIONS = [{
  label: 'Make leader',
  subcommand: 'TRANSFER',
  applies: (member) => member.kind === 'voter' && member.leader !== 'yes',
  effect: 'Writes pause briefly while the leader hands over to this member.',
}, {
  label: 'Promote',
  subcommand: 'PROMOTE',
  applies: (member) => member.kind !== 'voter',
  effect: 'This member becomes a voter. That can raise the number of nodes that a write needs.',
}, {
  label: 'Remove',
  subcommand: 'REMOVE',
  tone: 'bad',
  applies: () => cluster.members.length > 1,
  effect: 'This member leaves the cluster and stops. It can only return as a new, empty node.',
}];

function actionButton(action, member) {
  const command = ['RAFT', action.subcommand, member.id];
  const ask = () => confirmAction(action, member.client_address, command);
  return Object.assign(button(action.label, ask, action.tone),
      {title: command.join(' '), disabled: leaderless()});
}

function memberRow(member) {
  const small = (text) => element('small', '', text);
  const badge = (tone, text) => element('span', `badge ${tone}`, text);
  const own = member.id === cluster.info?.raft_node_id;
  const problem = trouble(member);
  const state = problem === 'unknown' ? 'reachable' : problem || 'up to date';
  const actions = MEMBER_ACTIONS.filter((action) => action.applies(member));
  return [
    [member.client_address, element('span', 'muted', own ? ' (this node)' : ''), small(member.id)],
    [
      member.leader === 'yes' ? badge('accent', 'leader') : badge('muted', member.kind),
      small(member.site ?? ''),
    ],
    [
      element('span', {'': 'good', unknown: 'muted'}[problem] ?? 'warn', `● ${state}`),
      small(problem || member.kind === 'replica' ? '' : member.why_learner),
    ],
    member.lag === 'unknown' ? '–' : [
      `${formatCount(member.lag)} entries`,
      small(member.kind === 'replica' ? `${formatCount(member.lag_ms)} ms` : ''),
    ],
    [
      `${formatBytes(member.disk_used_bytes)} used`,
      small(`${formatBytes(member.disk_free_bytes)} free`),
    ],
    element('div', 'buttons', ...actions.map((action) => actionButton(action, member))),
  ];
}

function confirmBackup() {
  const name = `backup-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}`;
  const effect = 'The node copies its whole store to a new folder in node.backup_dir.';
  confirmAction({label: 'Back up', effect}, 'this node', ['RAFT', 'BACKUP', name]);
}

function startCluster() {
  const panel = new Panel('#members');
  $('#backup').onclick = confirmBackup;
  poll([panel], async () => {
    try {
      [cluster.members] = await commands([['RAFT', 'MEMBERS']]);
    } catch (error) {
      cluster.members = null;
      throw error;
    } finally {
      showVerdict();
    }
    panel.show(table(['Member', 'Role', 'State', 'Lag', 'Disk', ''],
        cluster.members.map(memberRow), 'This node has not joined a cluster yet.'));
  });
}
