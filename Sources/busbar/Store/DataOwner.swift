import Foundation

/// Lets root work in a data directory as its owner, so that the node can open the files that a command leaves there.
struct DataOwner {
    private let group: gid_t?

    /// Changes the effective user of the whole process until ``end()``. It does nothing for other users.
    init(of data: String) throws(BackupCommand.Failure) {
        var facts = stat()
        guard geteuid() == 0, stat(data, &facts) == 0, facts.st_uid != 0 else {
            group = nil
            return
        }
        group = getegid()
        guard setegid(facts.st_gid) == 0, seteuid(facts.st_uid) == 0 else {
            throw BackupCommand.Failure(description: "Run the command as the owner of \(data)")
        }
    }

    func end() {
        if let group, seteuid(0) == 0 { _ = setegid(group) }
    }
}
