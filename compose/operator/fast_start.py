"""Shortens each call of the AWS CLI, which imports this module first. It changes no result.

As a script, it writes the index of services.
"""
import atexit
import gc

# The imports create many objects and hardly any garbage. A long transfer is still collected.
gc.set_threshold(500_000)
# The interpreter exits as usual, but does not search all those objects for garbage.
atexit.register(gc.freeze)

import json
import os

import awscli
from botocore.loaders import Loader, create_loader

INDEX = os.path.join(os.path.dirname(__file__), 'fast_start.json')
MODEL_TYPES = 'service-2', 'endpoint-rule-set-1', 'paginators-1', 'waiters-2'
search_services = Loader.list_available_services


def list_services(loader, type_name):
    """Replaces a search through 400 folders, unless the user has a folder of models."""
    with open(INDEX) as file:
        index = json.load(file)
    if list_folders(loader) == index['folders'] and type_name in index['services']:
        return index['services'][type_name]
    return search_services(loader, type_name)


def list_folders(loader):
    return [path for path in loader.search_paths if os.path.isdir(path)]


if __name__ == '__main__':
    built_in = create_loader(os.environ['AWS_DATA_PATH'])  # awscli has set it
    services = {name: search_services(built_in, name) for name in MODEL_TYPES}
    with open(INDEX, 'w') as file:
        json.dump({'folders': list_folders(built_in), 'services': services}, file)
else:
    Loader.list_available_services = list_services
