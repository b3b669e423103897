/* Keeps a secret out of messages, when it was given in place of the name of its file. */
#ifndef CORE_OS_SHOWN_PATH_H
#define CORE_OS_SHOWN_PATH_H

/** `path`; or a static remark, if no such file exists and the text looks like a key or a key file. Keeps errno. */
const char *shown_path(const char *path);

#endif
