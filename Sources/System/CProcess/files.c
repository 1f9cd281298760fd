#define _GNU_SOURCE
#include "cprocess.h"

#include <dirent.h>
#include <endian.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

int busbar_memory_file(const void *bytes, size_t count) {
    int file = memfd_create("busbar", MFD_CLOEXEC);
    if (file < 0 || pwrite(file, bytes, count, 0) == (ssize_t)count) return file;
    close(file);
    return -1;
}

int busbar_share_folder(int folder, uid_t user) {
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[5];
    } list = {
        {htole32(POSIX_ACL_XATTR_VERSION)},
        {
            {htole16(ACL_USER_OBJ), htole16(7), 0},
            {htole16(ACL_USER), htole16(5), htole32(user)},
            {htole16(ACL_GROUP_OBJ), 0, 0},
            {htole16(ACL_MASK), htole16(5), 0},
            {htole16(ACL_OTHER), 0, 0},
        },
    };
    return fsetxattr(folder, "system.posix_acl_access", &list, sizeof list, 0);
}

/* `levels` bounds the stack and the open files. */
static void remove_tree(int parent, const char *name, int levels) {
    if (unlinkat(parent, name, 0) == 0 || levels == 0) return;
    /* The code may have taken away its own permissions. Root needs none. */
    if (geteuid() != 0) fchmodat(parent, name, 0700, AT_SYMLINK_NOFOLLOW);
    int file = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0) return;
    DIR *folder = fdopendir(file);
    for (struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) remove_tree(file, entry->d_name, levels - 1);
    }
    if (folder != NULL) closedir(folder); else close(file);
    unlinkat(parent, name, AT_REMOVEDIR);
}

void busbar_remove_tree(const char *path) {
    remove_tree(AT_FDCWD, path, 512);
}
