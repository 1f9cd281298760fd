import Foundation

/// A directory, usually on a mounted file system. Each object is a file.
///
/// The operator marks it with a file. Without that, a mount point whose file system is missing would take the backup onto the local
/// disk, and would pass for a bucket that has lost its objects.
///
/// Files and folders get the group and the permissions of the directory, whatever the umask is, because members may run as different users.
package struct DirectoryBucket: Bucket {
    package static let marker: String = ".busbar-bucket"

    private let path: String

    /// Uploads are written here first. Its name is no object's.
    private static let staging: String = ".uploads"
    /// After this time, a file there is left from a crash.
    private static let abandonedSeconds: Int = 86_400

    package init(path: String) { self.path = path }

    package func put(_ name: String, _ content: [UInt8]) throws(BucketFailure) {
        try BucketLimits.check(name, bytes: content.count)
        try withRoot { root throws(BucketFailure) in
            try makeDirectory(Self.staging, in: root)
            let temporary = "\(Self.staging)/\(UUID().uuidString)"
            defer { unlinkat(root, temporary, 0) }
            try write(content, to: temporary, in: root)
            let parents = Self.parents(of: name)
            for parent in parents { try makeDirectory(parent, in: root) }
            guard renameat(root, temporary, root, name) == 0 else { throw failure("write", name) }
            // All of them: whoever made one may not have synchronized its parent yet.
            for parent in parents.reversed() + ["."] { try synchronize(parent, in: root) }
            try removeAbandoned(in: root)
        }
    }

    package func get(_ name: String) throws(BucketFailure) -> [UInt8]? {
        try BucketLimits.check(name)
        return try withRoot { root throws(BucketFailure) in
            guard let facts = try status(of: name, in: root), facts.st_mode & S_IFMT == S_IFREG else { return nil }
            try BucketLimits.check(name, bytes: facts.st_size)
            let file = openat(root, name, O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { throw failure("read", name) }
            defer { Glibc.close(file) }
            var (content, done) = ([UInt8](repeating: 0, count: facts.st_size), 0)
            while done < content.count {
                let count = content[done...].withUnsafeMutableBytes { read(file, $0.baseAddress, $0.count) }
                guard count > 0 else { throw failure("read", name, code: count == 0 ? ESTALE : errno) }
                done += count
            }
            return content
        }
    }

    package func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage {
        try BucketLimits.check(prefix: prefix)
        return try withRoot { root throws(BucketFailure) in
            var page = BucketPage(entries: [])
            var pending = [Self.parents(of: prefix).last.map { $0 + "/" } ?? ""]
            while let directory = pending.popLast() {
                for name in try names(in: directory, of: root).map({ directory + $0 }) {
                    // This comes first, because a follower's poll passes over the changes of the whole retention.
                    if let after, name < after, !after.hasPrefix(name) { continue }
                    guard name.hasPrefix(prefix), BucketLimits.isName(name), let facts = try status(of: name, in: root)
                    else { continue }
                    if facts.st_mode & S_IFMT == S_IFDIR { pending.append(name + "/") }
                    if facts.st_mode & S_IFMT == S_IFREG { page.entries.append(.init(name: name, size: facts.st_size)) }
                }
            }
            return page
        }
    }

    package func delete(_ name: String) throws(BucketFailure) {
        try BucketLimits.check(name)
        try withRoot { root throws(BucketFailure) in
            guard unlinkat(root, name, 0) == 0 || [ENOENT, ENOTDIR, EISDIR].contains(errno) else {
                throw failure("delete", name)
            }
            // Only empty directories go. A put that loses its directory in this way fails temporarily.
            var remaining = Self.parents(of: name)
            while let parent = remaining.last, unlinkat(root, parent, AT_REMOVEDIR) == 0 { remaining.removeLast() }
            // A pruner relies on the order of its deletions.
            try synchronize(remaining.last ?? ".", in: root, mayBeMissing: true)
        }
    }

    /// Works relative to the opened directory, so that an unmount meanwhile cannot redirect a call to the local disk.
    private func withRoot<Value>(_ body: (Int32) throws(BucketFailure) -> Value) throws(BucketFailure) -> Value {
        let root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard root >= 0 || errno == ENOENT else { throw failure("open", "") }
        defer { if root >= 0 { Glibc.close(root) } }
        guard root >= 0, try status(of: Self.marker, in: root) != nil else {
            throw BucketFailure(
                "\(path) is no bucket: mount its file system, or mark a new directory with `touch \(path)/\(Self.marker)`"
            )
        }
        return try body(root)
    }

    /// `a` and `a/b` for `a/b/c`.
    private static func parents(of name: String) -> [String] {
        name.indices.filter { name[$0] == "/" }.map { String(name[..<$0]) }
    }

    private func write(_ content: [UInt8], to name: String, in root: Int32) throws(BucketFailure) {
        let file = openat(root, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o666)
        guard file >= 0 else { throw failure("write", Self.staging) }
        defer { Glibc.close(file) }
        try share(file, mask: 0o666, like: root)
        var rest = content[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            guard count > 0 else { throw failure("write", Self.staging) }
            rest = rest.dropFirst(count)
        }
        guard fsync(file) == 0 else { throw failure("write", Self.staging) }
    }

    private func makeDirectory(_ name: String, in root: Int32) throws(BucketFailure) {
        guard mkdirat(root, name, 0o777) == 0 else {
            if errno == EEXIST { return }
            throw failure("create", name)
        }
        let directory: Int32 = openat(root, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)
        guard directory >= 0 else { throw failure("create", name) }
        defer { Glibc.close(directory) }
        try share(directory, mask: 0o2777, like: root)
    }

    /// A file system without owners, or a user outside of the group, refuses this. ``checkPermissions()`` shows whether that matters.
    private func share(_ descriptor: Int32, mask: mode_t, like root: Int32) throws(BucketFailure) {
        var facts: stat = stat()
        guard fstat(root, &facts) == 0 else { throw failure("read", "") }
        // What root writes, as in a promotion, must belong to the user of the node.
        _ = fchown(descriptor, geteuid() == 0 ? facts.st_uid : .max, facts.st_gid)
        _ = fchmod(descriptor, (facts.st_mode | 0o700) & mask)
    }

    /// Tries each folder of the backup, and its newest object.
    package func checkPermissions() throws(BucketFailure) {
        try withRoot { root throws(BucketFailure) in
            var pending: [String] = [""]
            while let folder: String = pending.popLast() {
                try require(R_OK | W_OK | X_OK, of: folder, in: root)
                let children: [String] = try names(in: folder, of: root).filter(Self.isOwn).sorted().map { folder + $0 }
                // No folder with objects has subfolders, and it may have millions of objects.
                guard let last: String = children.last else { continue }
                if try status(of: last, in: root).map({ $0.st_mode & S_IFMT == S_IFDIR }) == true {
                    pending += children.map { $0 + "/" }
                } else {
                    try require(R_OK, of: last, in: root)
                }
            }
        }
    }

    /// Whether a backup has such a file or folder. Others, such as `lost+found`, are not its concern.
    private static func isOwn(_ name: String) -> Bool {
        ["changes", "checkpoints", "escrows", "files", "incarnations", "keys", "readers"].contains(name)
            || name.utf8.count > 32 && name.allSatisfy { $0.isHexDigit || $0 == "-" }
    }

    private func require(_ access: Int32, of name: String, in root: Int32) throws(BucketFailure) {
        // Pruning may have deleted it meanwhile.
        guard faccessat(root, "./" + name, access, AT_EACCESS) != 0, ![ENOENT, ENOTDIR].contains(errno) else { return }
        throw failure(access == R_OK ? "read" : "write", name)
    }

    private func synchronize(_ name: String, in root: Int32, mayBeMissing: Bool = false) throws(BucketFailure) {
        let directory = openat(root, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if directory < 0, mayBeMissing, [ENOENT, ENOTDIR].contains(errno) { return }
        guard directory >= 0 else { throw failure("synchronize", name) }
        defer { Glibc.close(directory) }
        // Some file systems of networks have no fsync for directories, because their server commits each change.
        guard fsync(directory) == 0 || errno == EINVAL else { throw failure("synchronize", name) }
    }

    private func removeAbandoned(in root: Int32) throws(BucketFailure) {
        let others = try names(in: Self.staging, of: root).map { "\(Self.staging)/\($0)" }
        // The time of the directory is the file server's present, whatever this machine's clock says.
        guard !others.isEmpty, let now = try status(of: Self.staging, in: root)?.st_mtim.tv_sec else { return }
        for name in others {
            guard let written = try status(of: name, in: root)?.st_mtim.tv_sec else { continue }
            if now - written > Self.abandonedSeconds { unlinkat(root, name, 0) }
        }
    }

    private func status(of name: String, in root: Int32) throws(BucketFailure) -> stat? {
        var facts = stat()
        if fstatat(root, name, &facts, 0) == 0 { return facts }
        guard [ENOENT, ENOTDIR].contains(errno) else { throw failure("read", name) }
        return nil
    }

    /// Empty if the directory is missing. Any other error throws, because a short listing would pass for a backup that ends earlier.
    private func names(in name: String, of root: Int32) throws(BucketFailure) -> [String] {
        let descriptor = openat(root, "./" + name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if descriptor < 0, [ENOENT, ENOTDIR].contains(errno) { return [] }
        guard descriptor >= 0 else { throw failure("list", name) }
        guard let directory = fdopendir(descriptor) else {
            defer { Glibc.close(descriptor) }
            throw failure("list", name)
        }
        defer { closedir(directory) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(directory) else { break }
            // An entry is only as long as its name, so it must not be copied whole.
            let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            names.append(String(cString: start.assumingMemoryBound(to: CChar.self)))
        }
        guard errno == 0 else { throw failure("list", name) }
        return names.filter { !$0.hasPrefix(".") }
    }

    private func failure(_ action: String, _ name: String, code: Int32 = errno) -> BucketFailure {
        let advice: String =
            code == EACCES
            ? " (for user \(geteuid()); all members need one user, or a common group that may write all of \(path))"
            : ""
        return BucketFailure(
            "cannot \(action) \(path)/\(name): \(String(cString: strerror(code)))\(advice)",
            isTemporary: [ENOENT, EIO, ESTALE, EINTR, EAGAIN, ETIMEDOUT, EHOSTDOWN, EMFILE, ENFILE].contains(code)
        )
    }
}
