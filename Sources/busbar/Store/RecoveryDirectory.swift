import Backups
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO

/// The data directory in which `busbar recover` works.
struct RecoveryDirectory {
    let path: String

    func content(for source: String) throws -> RecoveryContent {
        if let marker: Unpromoted = try Unpromoted(in: path) {
            return marker.url == source && marker.promotingTo == nil ? .copy : .store
        }
        if try Superseded(in: path) != nil { return .superseded }
        return StoreSwap(data: path).hasStore ? .store : .noStore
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

    /// Gives what root has written in the directory, or in one of its folders, to the owner of the directory.
    func giveToOwner(_ folder: String? = nil) throws {
        var status: stat = stat()
        guard geteuid() == 0, stat(path, &status) == 0, status.st_uid != 0 else { return }
        let top: String = folder ?? path
        for name in try ["."] + FileManager.default.subpathsOfDirectory(atPath: top)
        where !name.hasPrefix(StoreSwap.folderPrefix) && !name.hasPrefix("lost+found") {
            guard lchown("\(top)/\(name)", status.st_uid, status.st_gid) == 0 else {
                throw RecoveryFailure(
                    "\(top)/\(name) cannot be given to the node's user: \(String(cString: strerror(errno)))"
                )
            }
        }
    }
}
