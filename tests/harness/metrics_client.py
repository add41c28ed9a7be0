"""A client for the monitoring port, and the comparison of metrics with INFO."""

import base64
import collections
import http.client
import re

from harness.checks import expect

Reply = collections.namedtuple("Reply", "status headers text")

# Each metric's INFO field, and the number by which the field's value is divided.
FIELD_OF_METRIC = {
    "holdfast_hot_hits_total": ("hot_hits", 1),
    "holdfast_cold_hits_total": ("cold_hits", 1),
    "holdfast_keyspace_hits_total": ("keyspace_hits", 1),
    "holdfast_keyspace_misses_total": ("keyspace_misses", 1),
    "holdfast_spilled_keys_total": ("spilled_keys", 1),
    "holdfast_loaded_keys_total": ("loaded_keys", 1),
    "holdfast_evicted_keys_total": ("evicted_keys", 1),
    "holdfast_hot_keys": ("hot_keys", 1),
    "holdfast_cold_keys": ("cold_keys", 1),
    "holdfast_used_memory_dataset_bytes": ("used_memory_dataset", 1),
    "holdfast_maxmemory_bytes": ("maxmemory", 1),
    "holdfast_aof_current_size_bytes": ("aof_current_size", 1),
    "holdfast_aof_unsynced_bytes": ("aof_unsynced_bytes", 1),
    "holdfast_aof_fsyncs_total": ("aof_fsyncs", 1),
    "holdfast_aof_fsync_duration_seconds_count": ("aof_fsyncs", 1),
    "holdfast_rdb_last_save_timestamp_seconds": ("rdb_last_save_time", 1),
    "holdfast_connected_clients": ("connected_clients", 1),
    "holdfast_error_replies_total": ("total_error_replies", 1),
    'holdfast_db_keys{db="0"}': ("db0.keys", 1),
    'holdfast_command_calls_total{command="get"}': ("cmdstat_get.calls", 1),
    'holdfast_command_seconds_total{command="get"}': ("cmdstat_get.usec", 1e6),
    'holdfast_command_duration_seconds_count{command="get"}': ("cmdstat_get.calls", 1),
}


def basic(user, password):
    token = base64.b64encode(("%s:%s" % (user, password)).encode()).decode()
    return {"Authorization": "Basic " + token}


def get(port, path, headers=None, tls=None, host="127.0.0.1", method="GET"):
    """Sends one request on a new connection. `tls` is an SSL context."""
    if tls:
        connection = http.client.HTTPSConnection(host, port, timeout=20, context=tls)
    else:
        connection = http.client.HTTPConnection(host, port, timeout=20)
    try:
        connection.request(method, path, headers=headers or {})
        response = connection.getresponse()
        return Reply(response.status, response.headers, response.read().decode())
    finally:
        connection.close()


def parse_metrics(text):
    """Maps each series, with its labels as they are written, to its value."""
    lines = [line.rsplit(" ", 1) for line in text.split("\n") if line and line[0] != "#"]
    values = {series: float(value) for series, value in lines}
    expect("no series occurs twice", len(values) == len(lines))
    return values


def read_info(client):
    """Maps each field to its text. A field of a line such as db0 is also there as "db0.keys"."""
    fields = {}
    for name, value in client.info("everything").items():
        fields[name] = value
        for part, text in re.findall(r"(\w+)=([^,]*)", value):
            fields["%s.%s" % (name, part)] = text
    return fields


def differences(metrics, info):
    """Describes each metric of FIELD_OF_METRIC that does not have the value of its field."""
    return ["%s is %s, but %s is %s" % (metric, metrics.get(metric), field, info[field])
            for metric, (field, divisor) in FIELD_OF_METRIC.items()
            if metrics.get(metric) != float(info[field]) / divisor]
