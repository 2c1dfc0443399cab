"""Checks of Terraform, Kubernetes, DNS, certificates and the regions."""
import json, re, time
from pathlib import Path

from . import cluster
from .cluster import poll, require, select, setting, state, wait_for
from .command import Node, command, matching
from .progress import done, forget, not_done, record
from .seal import read_stored_seal_token, require_seal_token


def resources(patterns, named):
    everyone = f'{setting("primary_nodes")} {setting("secondary_nodes")}'.split()
    return [pattern.replace('{host}', node).replace('{index}', str(everyone.index(node))) for node in named for pattern in patterns.split()]


@command
def plan_options(*named: Node):
    """Prints the -replace and -target options of Terraform for the hosts of these nodes."""
    hosts = resources(setting('terraform_address'), require(named, 'no node is named.'))
    targets = hosts + resources(setting('terraform_dependents'), named)
    print(*[f'-replace={each}' for each in hosts], *[f'-target={each}' for each in targets])


def plan(*named: Node):
    """Checks that the Terraform plan in plan.txt replaces the hosts of these nodes, and changes nothing else."""
    forget('planned')
    done('plan.txt')
    changes = re.findall(r'^ *# .* (?:created|updated|replaced|destroyed).*', Path('plan.txt').read_text(), re.M)
    own = resources(f'["{{host}}"] {setting("terraform_address")} {setting("terraform_dependents")}', named)
    others = [line for line in changes if 'created' not in line and not any(each in line for each in own)]
    missing = [each for each in resources(setting('terraform_address'), named) if each not in ''.join(changes)]
    print(*changes, sep='\n')
    require(named and not others and not missing, f'Terraform must replace {" ".join(named)}, and nothing else. '
            f'Plan again, or ask the owner of {setting("terraform_dir")} to apply or undo the other changes.')
    for node, resource in zip(named, resources(setting('terraform_address'), named)):
        require_own_host(node, resource)
    if setting('seal_type') == 'transit':
        require_seal_token(read_stored_seal_token(), 'new hosts')
    record('planned')
    print('the plan replaces only', *named)


def require_own_host(node, resource):
    """Another workspace has the same resource names, so the old IP address in the plan must be that of the node."""
    block = next((each for each in re.split(r'^ {2}# ', Path('plan.txt').read_text(), flags=re.M) if each.startswith(f'{resource} ')), '')
    planned, own = re.findall(r'\b(?:private|public)_ip += "([\d.]+)"', block), cluster.resolve(node)
    is_own = not planned or not own or own in planned or {*planned} & {*setting('confirmed_hosts').split()}
    require(is_own, f'Terraform would destroy the host {" ".join(planned)} as {resource}, but {node} is {own}. '
            'Check the workspace of Terraform, and the order of the nodes in settings.sh. '
            f'If it is the right host, run: export confirmed_hosts="$confirmed_hosts {" ".join(planned)}"')


def read_release():
    """Returns the metadata of the installed Helm release, which is empty if there is none."""
    installed = json.loads(cluster.if_possible(cluster.run, 'helm', 'get', 'metadata', setting('release'), '-o', 'json') or '{}')
    if installed:
        # If Vault is a subchart, an upgrade with Vault's own chart deletes all other resources of the release.
        is_same = installed['chart'] in ('vault', 'openbao') or Path(setting('chart')).name.startswith(installed['chart'])
        require(is_same, f'the release {setting("release")} has the chart {installed["chart"]}, and settings.sh has {setting("chart")}.')
    return installed


@command
def helm_state():
    """Prints the Helm options that keep the installed chart, the running image and closed Services, which your values may lack."""
    if installed := read_release():
        print(f'--version {installed["version"]}')
    ports = cluster.kubectl_get('service', setting('statefulset')).get('spec', {}).get('ports', [])
    if any(port['targetPort'] == 9 for port in ports):
        print('--set server.service.targetPort=9,ui.targetPort=9')
    found = cluster.kubectl_get('statefulset', setting('statefulset'))
    tag = found and found['spec']['template']['spec']['containers'][0]['image'].split('/')[-1].partition(':')[2]
    print(f'--set server.image.tag={tag}' if tag else '')


def job(name: str):
    """Waits for a Job, and prints its log."""
    def find_result():
        time.sleep(1)
        conditions = cluster.kubectl_get('job', name).get('status', {}).get('conditions', [])
        return {each['type'] for each in conditions if each['status'] == 'True'} & {'Complete', 'Failed'}
    result = poll(find_result, 1700)
    print(cluster.run('kubectl', 'logs', '-l', f'job-name={name}', '--all-containers', '--ignore-errors'))
    require('Complete' in result, f'the Job {name} has not succeeded.')


def may_fail_over():
    """Checks that no failover is complete, and that nothing in the primary region responds."""
    not_done('restored', f'{setting("copies")}/failed-over')
    require_secondary_idle()
    primary_gone()


def require_secondary_idle():
    """Another host may have done the failover."""
    require(state('secondary-balancer') != 'leader', 'the secondary region is already serving.')


def primary_gone():
    """Checks that nothing in the primary region responds, not even with an invalid certificate."""
    hosts = setting('primary_nodes').split()
    unknown = ' '.join(select(lambda host: not cluster.resolve(host), [*hosts, f'lb.{setting("primary_region")}.{setting("zone")}']))
    require(not unknown, f'this host cannot resolve {unknown}. Write the addresses into /etc/hosts.')
    alive = select(lambda server: cluster.request(server, 'sys/health')[0] != 'unreachable', [*hosts, 'primary-balancer'])
    require(not alive, f'{setting("primary_region")} is alive: {" ".join(alive)}.')
    print(setting('primary_region'), 'is gone')


def require_address():
    """The last step of a failover needs DNS, so the first one tests it."""
    require(look_up(setting('balancer')), f'DNS has no address of {setting("balancer")}.')


def look_up(name):
    return re.findall(r'^[\d.]+$', cluster.if_possible(cluster.run, 'dig', '+short', '+time=2', '+tries=2', name), re.M)


def require_plain_record(zone_id):
    """The step writes one A record. That would replace an alias, and leave an AAAA record at the old region."""
    name = setting('public_name')
    listed = cluster.aws('route53', 'list-resource-record-sets', '--hosted-zone-id', zone_id, '--start-record-name', name, '--max-items', '20')
    records = [each for each in listed['ResourceRecordSets'] if each['Name'].rstrip('.') == name and each['Type'] in ('A', 'AAAA', 'CNAME')]
    is_plain = all(each['Type'] == 'A' and not {'AliasTarget', 'SetIdentifier'} & each.keys() for each in records)
    require(is_plain, f'{name} has other records than one plain A record. Point them at {setting("balancer")} by hand. '
            f'Then run "check until resolved", and in a failover also "check finish".')


def dns():
    """Waits until the public name resolves to this region."""
    wait_for('the new DNS record', lambda: set(look_up(setting('public_name'))) & set(look_up(setting('balancer'))), 120)
    print(setting('public_name'), 'resolves to', setting('region'))


def presents(node: Node):
    """Waits until a node presents cert.pem to new connections."""
    import ssl
    wanted = cluster.run('openssl', 'x509', '-in', 'cert.pem')
    wait_for('the new certificate', lambda: ssl.get_server_certificate((node, int(setting('port')))) == wanted, 10)
    print(node, 'presents cert.pem')


def may_raise_limit(node: Node, limit: matching(r'[1-9]\d*[KMGT]|[1-9]\d?%', 'a size such as 8G or 90%')):
    """Checks that a new MemoryMax is higher than the present one."""
    old = cluster.on(node, f'systemctl show -p MemoryMax --value {setting("unit")}').strip()
    require(old != 'infinity', f'{node} has no limit, so its host is out of memory.')
    total = int(cluster.on(node, 'grep MemTotal /proc/meminfo').split()[1]) * 1024
    new = int(limit[:-1]) * (total // 100 if limit.endswith('%') else 1024 ** ' KMGT'.index(limit[-1]))
    require(new > int(old), f'{node} may already use {old} bytes. Set a higher limit.')
    print(f'{node}: from {old} bytes to {new}')
