/* Opens an embedded store as a node of a cluster.
 *
 *   const char* peers[] = {"10.0.0.1:7001", "10.0.0.3:7001"};
 *   hf_cluster_options options = {.size = sizeof options, .address = "10.0.0.2", .peer_port = 7001,
 *                                 .peers = peers, .peer_count = 2, .certificate_file =
 * "node-2.crt", .key_file = "node-2.key", .ca_file = "ca.crt"}; hf_db* db =
 * hf_cluster_open("/var/lib/app", NULL, 0, &options, &error);
 *
 * The result is used and closed with the functions of holdfast/c.h, except that hf_session_feed and
 * hf_session_read fail: hf_cluster_connect serves their purpose. hf_listen fails too. Any thread
 * may call these functions. They report errors as the functions of holdfast/c.h do.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "holdfast/c.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Set `size` to sizeof(hf_cluster_options), and fill the members that you do not use with zeros,
 * which select the defaults. holdfast/cluster.h describes the members. */
typedef struct hf_cluster_options {
  size_t size;
  const char* address;
  int peer_port;
  int client_port;
  const char* const* peers;
  size_t peer_count;
  const char* certificate_file;
  const char* key_file;
  const char* ca_file;
  int64_t join_timeout_ms;
  int64_t store_timeout_ms;
  int found;
  /* These two may use the store, but must not close it. hf_close waits for them. */
  void (*on_leader)(void* context, uint64_t term);
  void (*on_follower)(void* context);
  /* This is as in hf_open_with_log. */
  hf_log_function log;
  /* The three functions are called with this. */
  void* context;
} hf_cluster_options;

/* Returns NULL on failure. The first three arguments are those of hf_open. */
HF_API hf_db* hf_cluster_open(const char* directory, const char* const* settings,
                              size_t setting_pairs, const hf_cluster_options* options,
                              char** error);
/* Returns a socket that is connected to the node as a local client, or -1. The socket is blocking
 * and close-on-exec, and the caller must close it. */
HF_API int hf_cluster_connect(hf_db* db, char** error);
/* Writes ca.crt and ca.key to `directory`, and node-N.crt and node-N.key for each N from 1 to
 * `nodes`. It keeps the files that exist. It returns 0 on success. */
HF_API int hf_cluster_make_certificates(const char* directory, int nodes, char** error);

#ifdef __cplusplus
}
#endif
