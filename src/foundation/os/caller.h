/* Which user is at the other end of a TCP connection within this machine. Every port that accepts
 * a connection without a token asks ei_caller_user(); the socket's owner alone proves nothing,
 * because a cluster that is not root runs everybody's tasks under its own account.
 *
 * Workers record the user of each runner and executor in a directory that tasks cannot see. The
 * process that holds the socket is looked up there by its ancestors. */
#ifndef EIDER_OS_CALLER_H
#define EIDER_OS_CALLER_H

#include <sys/types.h>

#define EI_CLUSTER_OWNER "local" /* the user who started the cluster */
/* The source address of connections that a daemon makes for a user: they identify nobody. */
#define EI_CALLER_ANONYMOUS_IP "127.255.255.254"
struct sockaddr;
/* A TCP socket for such a connection to this address, not yet connected; or -1 and errno. */
int ei_caller_anonymous_socket(const struct sockaddr *to);

/* Once, at the start. The registry's location follows from the directory of this process's keys.
 * cluster: its ID; NULL in a process that only reads, and accepts the tasks of any cluster. */
void ei_caller_setup(const char *pki_dir, const char *cluster);

/* The registry's directory, which is created if it is missing. The caller frees. */
char *ei_task_registry_dir(void);
/* From now on this process and its descendants work for `user`. If that cannot be recorded, they
 * need a token. */
void ei_task_register(pid_t pid, const char *user);

/* The user of the task that connected; EI_CLUSTER_OWNER for a process of this account or of root
 * that is no task; NULL for all others, who need a token. The caller frees. */
char *ei_caller_user(const char *ip, int port, int server_port);

/* The process that connected; 0 if it is on another machine, or cannot be seen. */
pid_t ei_caller_process(const char *ip, int port, int server_port);

/* For a client: lets such a port see that this process holds the connection. Commands otherwise
 * hide their descriptors along with their memory. It still leaves no core file. */
void ei_caller_reveal(void);

#endif
