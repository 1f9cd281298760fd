import Backups
import CellMember
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO

/// The data directory in which `busbar recover` works.
struct RecoveryDirectory {
    let path: String

    private static let formerPrefix: String = "former"

    func content(for source: String) throws -> RecoveryContent {
        if let marker: Unpromoted = try Unpromoted(in: path) {
            return marker.url == source && marker.promotingTo == nil ? .copy : .store
        }
        if try Superseded(in: path) != nil { return .superseded }
        let hasStore: Bool = ["rocksdb", "journal"].contains { RecoveryKit.exists("\(path)/\($0)") }
        return hasStore || CellDirectory.exists(in: path) ? .store : .noStore
    }

    func requireStopped() throws {
        guard RecoveryKit.exists(path + "/lock"), try Unpromoted(in: path) == nil,
            try PromotionLock.store(in: path) == nil
        else { return }
        throw RecoveryFailure("\(path) belongs to a node that runs: stop it first, or use another machine")
    }

    /// Asks a `busbar restore --follow` to end, and waits for that.
    func endFollower() throws {
        let owner: DataOwner = try DataOwner(of: path)
        defer { owner.end() }
        var request: PromotionLock?
        defer { withExtendedLifetime(request) {} }
        while try PromotionLock.work(in: path) == nil {
            if request == nil { StandardStreams.say("Waiting for the restore of \(path) to end.") }
            request = try request ?? PromotionLock.request(in: path)
            Thread.sleep(forTimeInterval: 0.05)
        }
    }

    /// Moves the content away, and returns where it is; nil if there is none. Nothing is deleted.
    func setAside() throws -> String? {
        guard RecoveryKit.exists(path) else { return nil }
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: path)
            .filter { $0 != "lost+found" && !$0.hasPrefix(Self.formerPrefix) }
        guard !names.isEmpty else { return nil }
        // A mount point, a link, or a directory in a folder of root must stay. One way serves all of them.
        let target: String = RecoveryKit.unused("\(path)/\(Self.formerPrefix)")
        let owner: DataOwner = try DataOwner(of: path)
        defer { owner.end() }
        guard mkdir(target, 0o700) == 0 else { throw Self.failure(target) }
        // After an interruption, the markers still keep a node from serving what is left.
        let markers: [String] = [Unpromoted.name, Superseded.name]
        for name in names.sorted().filter({ !markers.contains($0) }) + markers.filter(names.contains) {
            guard rename("\(path)/\(name)", "\(target)/\(name)") == 0 else { throw Self.failure("\(path)/\(name)") }
        }
        try DurableFile.syncDirectory(of: "\(target)/\(names[0])")
        try DurableFile.syncDirectory(of: target)
        return target
    }

    /// Gives what root has written to the owner of the directory.
    func giveToOwner() throws {
        var status: stat = stat()
        guard geteuid() == 0, stat(path, &status) == 0, status.st_uid != 0 else { return }
        for name in try FileManager.default.subpathsOfDirectory(atPath: path)
        where !name.hasPrefix(Self.formerPrefix) && !name.hasPrefix("lost+found") {
            guard lchown("\(path)/\(name)", status.st_uid, status.st_gid) == 0 else {
                throw RecoveryFailure(
                    "\(path)/\(name) cannot be given to the node's user: \(String(cString: strerror(errno)))"
                )
            }
        }
    }

    private static func failure(_ path: String) -> RecoveryFailure {
        RecoveryFailure("the former data cannot be set aside: \(path): \(String(cString: strerror(errno)))")
    }
}
