"""Checks of Terraform, Kubernetes, DNS and the regions."""
import re, time
from pathlib import Path

from . import cluster
from .cluster import note, poll, require, select, setting, state, wait_for
from .command import Node, command, input_
from .progress import done, not_done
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


@command
def plan(*named: Node):
    """Checks that the Terraform plan in plan.txt replaces the hosts of these nodes, and changes nothing else."""
    done('plan.txt')
    changes = re.findall(r'^ *# .* (?:created|updated|replaced|destroyed).*', Path('plan.txt').read_text(), re.M)
    own = resources(f'["{{host}}"] {setting("terraform_address")} {setting("terraform_dependents")}', named)
    others = [line for line in changes if 'created' not in line and not any(each in line for each in own)]
    missing = [each for each in resources(setting('terraform_address'), named) if each not in ''.join(changes)]
    print(*changes, sep='\n')
    require(named and not others and not missing, f'Terraform must replace {" ".join(named)}, and nothing else. '
            f'Plan again, or ask the owner of {setting("terraform_dir")} to apply or undo the other changes.')
    if setting('seal_type') == 'transit':
        require_seal_token(read_stored_seal_token(), 'new hosts')
    print('the plan replaces only', *named)


@command
def helm_state():
    """Prints the Helm options that keep the running image and closed Services, which your values may lack."""
    ports = cluster.kubectl_get('service', setting('statefulset')).get('spec', {}).get('ports', [])
    if any(port['targetPort'] == 9 for port in ports):
        print('--set server.service.targetPort=9,ui.targetPort=9')
    found = cluster.kubectl_get('statefulset', setting('statefulset'))
    tag = found and found['spec']['template']['spec']['containers'][0]['image'].split('/')[-1].partition(':')[2]
    print(f'--set server.image.tag={tag}' if tag else '')


@command
def unhealthy():
    """Prints the pod that autopilot reports as unhealthy."""
    def find():
        servers = cluster.autopilot(cluster.find_leader()).get('servers', {}).values()
        found = [server['address'].split('.')[0] for server in servers if not server['healthy']]
        return 2 * len(found) < len(servers) and found  # A new leader first reports all others as unhealthy.
    print(wait_for('one unhealthy pod', find, 90)[0])


@command
def job(name: str):
    """Waits for a Job, and prints its log."""
    def find_result():
        time.sleep(1)
        conditions = cluster.kubectl_get('job', name).get('status', {}).get('conditions', [])
        return {each['type'] for each in conditions if each['status'] == 'True'} & {'Complete', 'Failed'}
    result = poll(find_result, 1700)
    print(cluster.run('kubectl', 'logs', '-l', f'job-name={name}', '--all-containers', '--ignore-errors'))
    require('Complete' in result, f'the Job {name} has not succeeded.')


@command
def auth_mounts(token_file: str, *named: str):
    """Prints the named Kubernetes auth mounts, or else those that use the internal address of this Kubernetes."""
    node, token = cluster.wait_for_leader(), Path(token_file).read_text().strip()
    listed = cluster.get(node, 'sys/auth', cluster.own_token())
    require('errors' not in listed, 'the leader does not accept your token.')
    mounts = [path for path, mount in listed.items() if mount['type'] == 'kubernetes']
    require(set(named) <= set(mounts), f'the Kubernetes auth mounts are: {" ".join(mounts)}.')
    internal = cluster.kubectl_get('service', 'kubernetes', '--namespace=default')['spec']['clusterIP']
    def is_local(mount):
        host = cluster.get(node, f'auth/{mount}config', token).get('kubernetes_host', '')
        return re.match(rf'https://(kubernetes\.default|{internal}(:|$))', host) or note(f'left alone: {mount} for {host}')
    print(*require(named or select(is_local, mounts), 'no mount uses this Kubernetes.'))


@command
def aliases(token_file: str):
    """Prints the entity aliases of all Kubernetes auth mounts as JSON."""
    node, token = cluster.wait_for_leader(), Path(token_file).read_text().strip()
    listed = cluster.get(node, 'identity/entity-alias/id?list=true', token, seconds=60)
    require(listed and not listed.get('errors'), 'the leader does not list the aliases for the emergency token.')
    ids = [id for id, alias in listed.get('key_info', {}).items() if alias.get('mount_type') == 'kubernetes']
    return [cluster.get(node, f'identity/entity-alias/id/{id}', token, seconds=30) for id in ids]


def may_fail_over():
    """Checks that no failover is complete, and that nothing in the primary region responds."""
    not_done('restored', f'{setting("copies")}/failed-over')
    require(state('secondary-balancer') != 'leader', 'the secondary region is already serving.')
    primary_gone()


@command
def primary_gone():
    """Checks that nothing in the primary region responds, not even with an invalid certificate."""
    hosts = setting('primary_nodes').split()
    unknown = ' '.join(select(lambda host: not cluster.resolve(host), [*hosts, f'lb.{setting("primary_region")}.{setting("zone")}']))
    require(not unknown, f'this host cannot resolve {unknown}. Write the addresses into /etc/hosts.')
    alive = select(lambda server: cluster.request(server, 'sys/health')[0] != 'unreachable', [*hosts, 'primary-balancer'])
    require(not alive, f'{setting("primary_region")} is alive: {" ".join(alive)}.')
    print(setting('primary_region'), 'is gone')


def look_up(name):
    return re.findall(r'^[\d.]+$', cluster.if_possible(cluster.run, 'dig', '+short', '+time=2', '+tries=2', name), re.M)


@command
def dns_change(ttl: str):
    """Prints the Route 53 request that points the public name at this region."""
    input_('number', ttl)
    addresses = require(look_up(setting('balancer')), f'DNS has no address of {setting("balancer")}.')
    record = {'Name': setting('public_name'), 'Type': 'A', 'TTL': int(ttl), 'ResourceRecords': [{'Value': each} for each in addresses]}
    return {'Changes': [{'Action': 'UPSERT', 'ResourceRecordSet': record}]}


@command
def zone_id():
    """Prints the ID of the Route 53 zone."""
    zone = setting('zone')
    ids = setting('zone_id').split() or cluster.aws('route53', 'list-hosted-zones-by-name', '--dns-name', zone, '--query', f"HostedZones[?Name=='{zone}.'].Id")
    require(len(ids) == 1, f'Route 53 has these zones {zone}: {" ".join(ids) or "none"}. Set zone_id= to the one that clients use.')
    print(*ids)


@command
def dns():
    """Waits until the public name resolves to this region."""
    wait_for('the new DNS record', lambda: set(look_up(setting('public_name'))) & set(look_up(setting('balancer'))), 120)
    print(setting('public_name'), 'resolves to', setting('region'))
