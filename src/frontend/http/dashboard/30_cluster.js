// The members, the buttons that change the cluster, and the banner at the top of the page.
// The node judges health (RAFT HEALTH). The page adds only what the node cannot tell it.

const ACTION_TIMEOUT_MS = 3600 * 1000;  // A backup copies the whole store.
const SEVERITY_TONES = {notice: 'muted', warning: 'warn', critical: 'bad'};
const STATE_TONES = {'up to date': 'good', 'unknown': 'muted'};
const HEALTH_HEADLINES = {
  ok: ['good', 'Healthy.'],
  warning: ['warn', 'Degraded.'],
  critical: ['bad', 'Critical.'],
};

// The replies to INFO and RAFT HEALTH. If a request fails, `info` is null, and `report` is old.
const cluster = {info: null, infoError: null, answeredAt: null, report: null, reportError: null};

function leaderless() {
  const {info, report, reportError} = cluster;
  if (info) return !(Number(info.raft_leader_id) > 0);
  return !reportError && Boolean(report?.problems.some(({problem}) => problem === 'no_leader'));
}

// On the pages of services, this many are not passing. It is null while that is unknown.
let failingInstances = 0;

// Returns the tone of the banner, its headline, and the problems to list.
function verdict() {
  const {infoError, answeredAt, report, reportError} = cluster;
  const errors = [infoError, reportError];
  if (errors.some((error) => error instanceof NoAnswer)) {
    const age = answeredAt ? ` The data below is from ${formatTime(answeredAt)}.` : '';
    return ['bad', `This node does not answer.${age} Try the dashboard of another member.`];
  }
  if (reportError?.needsLogin) return ['muted', 'Log in to see the cluster.'];
  if (reportError?.denied) return ['muted', 'Health unknown: this user may not run RAFT HEALTH.'];
  if (reportError) return ['warn', `Health unknown: ${explain(reportError)}`];
  if (!report) return ['muted', 'Connecting…'];
  const [tone, headline] = HEALTH_HEADLINES[report.health];
  // A healthy cluster gets no green banner above services that fail, or that may.
  if (failingInstances === null && tone === 'good') return ['muted', headline, report.problems];
  if (!failingInstances) return [tone, headline, report.problems];
  const subject = failingInstances === 1 ? 'instance is' : 'instances are';
  const failing = `Failing services: ${formatCount(failingInstances)} ${subject} not passing.`;
  if (tone !== 'good') return [tone, `${headline} ${failing}`, report.problems];
  return ['warn', `${failing} The cluster itself is healthy.`, report.problems];
}

// eslint-disable-next-line no-unused-vars -- 80_services.js calls it
function showFailingInstances(count) {
  failingInstances = count;
  showVerdict();
}

function problemItem({severity, summary, consequence, remedy}) {
  const text = (bytes) => readable(bytes, Infinity);
  return element('li', '', element('b', SEVERITY_TONES[severity], text(summary)),
      ` ${text(consequence)} `, element('span', 'muted', text(remedy)));
}

function showVerdict() {
  const [tone, headline, problems = []] = verdict();
  const count = problems.length > 1 ? ` ${problems.length} findings, the worst first:` : '';
  $('#verdict').className = tone;
  patch($('#verdict'), [
    element('strong', '', headline),
    new Text(count),
    element('ul', '', ...problems.map(problemItem)),
  ]);
  document.title = `${headline.split(/[:.]/)[0]} · kvorum`;
}

async function runAction(command, result) {
  const report = (className, text) => Object.assign($('#outcome'),
      {className, textContent: `${formatTime(new Date())} · ${command.join(' ')} · ${text}`});
  report('muted', 'Running…');
  try {
    const [reply] = await commands([command], {signal: AbortSignal.timeout(ACTION_TIMEOUT_MS)});
    const text = readable(typeof reply === 'string' ? reply : JSON.stringify(reply), Infinity);
    report('good', text === 'OK' || command.includes(text) ? result : `Done: ${text}`);
  } catch (error) {
    const doubt = error instanceof Refusal ? '' : ' The command may still have taken effect.';
    report('bad', explain(error) + doubt);
  }
}

function confirmAction({label, effect, result = 'Done.', tone = ''}, subject, command) {
  $('#question').textContent = `${label}: ${subject}`;
  $('#confirm p').textContent = effect;
  $('#confirm pre').textContent = command.join(' ');
  Object.assign($('#confirm [value=yes]'), {textContent: label, className: `primary ${tone}`});
  $('#confirm [value=yes]').onclick = () => runAction(command, result);
  $('#confirm').showModal();
}

const MEMBER_ACTIONS = [{
  label: 'Make leader',
  subcommand: 'TRANSFER',
  needsUpToDate: true,
  applies: (member) => member.kind === 'voter' && member.leader !== 'yes',
  effect: 'Writes pause briefly while the leader hands over to this member.',
}, {
  label: 'Promote',
  subcommand: 'PROMOTE',
  needsUpToDate: true,
  applies: (member) => member.kind !== 'voter',
  effect: 'This member becomes a voter. That can raise the number of nodes that a write needs.',
}, {
  label: 'Remove',
  subcommand: 'REMOVE',
  tone: 'bad',
  applies: () => cluster.report.members.length > 1,
  effect: 'This member leaves the cluster and stops. It can only return as a new, empty node.',
}];

// Why the user cannot run a subcommand of RAFT, or '' if the user can.
function forbidden(subcommand) {
  const {report, reportError} = cluster;
  if (reportError?.needsLogin) return 'Log in first.';
  if (reportError?.denied) return 'This user may not run RAFT HEALTH, which this button needs.';
  if (reportError || !report) return 'The state of the cluster is unknown.';
  if (report.permitted.includes(subcommand.toLowerCase())) return '';
  return `This user may not run RAFT ${subcommand}.`;
}

function obstacle({subcommand, needsUpToDate}, {state}) {
  if (forbidden(subcommand)) return forbidden(subcommand);
  if (leaderless()) return 'This needs a leader.';
  if (!needsUpToDate || state === 'up to date') return '';
  return `The member must be up to date, but its state is “${state}”.`;
}

function actionButton(action, member) {
  const command = ['RAFT', action.subcommand, member.id];
  const ask = () => confirmAction(action, member.client_address, command);
  const reason = obstacle(action, member);
  return Object.assign(button(action.label, ask, action.tone),
      {title: reason || command.join(' '), disabled: reason !== ''});
}

function memberRow(member) {
  const small = (text) => element('small', '', text);
  const badge = (tone, text) => element('span', `badge ${tone}`, text);
  const own = member.id === cluster.info?.raft_node_id;
  const problems = member.problems.split(',').filter(Boolean).map((name) => {
    const {severity = 'warning', summary = ''} = cluster.report.problems.find(
        (one) => one.problem === name && [member.id, ''].includes(one.member)) ?? {};
    const mark = badge(`problem ${SEVERITY_TONES[severity]}`, name.replaceAll('_', ' '));
    return Object.assign(mark, {title: readable(summary, Infinity)});
  });
  const actions = MEMBER_ACTIONS.filter((action) => action.applies(member));
  return [
    [member.client_address, element('span', 'muted', own ? ' (this node)' : ''), small(member.id)],
    [
      member.leader === 'yes' ? badge('accent', 'leader') : badge('muted', member.kind),
      small(member.site ?? ''),
    ],
    [
      element('span', STATE_TONES[member.state] ?? 'warn', `● ${member.state}`),
      ...problems,
      small(member.state === 'up to date' && member.kind === 'learner' ? member.why_learner : ''),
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
  const {info, report} = cluster;
  const own = report.members.find((member) => member.id === info?.raft_node_id);
  const node = `the node ${own ? `${own.client_address} (${own.id})` : `at ${location.host}`}`;
  const folder = info?.backup_dir ? readable(info.backup_dir, Infinity) : '<node.backup_dir>';
  const place = `${folder}/${name} on the machine of ${node}`;
  confirmAction({
    label: 'Back up',
    effect: `The whole store is copied to the new folder ${place}. Nothing is downloaded.`,
    result: `Done. The backup is in ${place}.`,
  }, node, ['RAFT', 'BACKUP', name]);
}

function startCluster() {
  const panel = new Panel('#members');
  $('#backup').onclick = confirmBackup;
  poll([panel], async () => {
    try {
      [cluster.report] = await commands([['RAFT', 'HEALTH']]);
      cluster.reportError = null;
    } catch (error) {
      cluster.reportError = error;
    }
    showVerdict();
    const reason = forbidden('BACKUP');
    Object.assign($('#backup'), {title: reason, disabled: reason !== ''});
    if (cluster.report) {
      panel.show(table(['Member', 'Role', 'State', 'Lag', 'Disk', ''],
          cluster.report.members.map(memberRow), 'This node has not joined a cluster yet.'));
    }
    if (cluster.reportError) throw cluster.reportError;
  });
}
