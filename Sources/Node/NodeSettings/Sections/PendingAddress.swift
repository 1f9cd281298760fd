import Foundation
import Glibc
import Replication
import SansIO

/// A change of address that `busbar cell set-address` has begun on this machine. The command keeps it in the data directory until
/// the cell has the new address.
package struct PendingAddress: JSONRecord, Equatable, Sendable {
    package var host: String
    /// The IP address of `host`.
    package var ipAddress: String
    /// The hosts that the node had, and that its certificate must lose.
    package var former: [String]
    /// Other members that have new hosts too.
    package var others: [MemberMove]
    /// Whether the node has started with the new configuration.
    package var isLoaded: Bool = false

    package init(host: String, ipAddress: String, former: [String], others: [MemberMove]) {
        self.host = host
        self.ipAddress = ipAddress
        self.former = former
        self.others = others
    }

    private static func path(in data: String) -> String { data + "/address-change" }

    /// Nil if no change is pending.
    package static func read(in data: String) throws -> PendingAddress? {
        guard FileManager.default.fileExists(atPath: path(in: data)) else { return nil }
        guard let pending = PendingAddress(json: Array(try TextFile.read(path(in: data)).utf8)) else {
            throw JoinFailure("\(path(in: data)) is malformed; delete it, and run `busbar cell set-address` again")
        }
        return pending
    }

    /// The file belongs to the owner of the directory.
    package func write(in data: String) throws {
        try DurableFile.write(jsonBytes, to: Self.path(in: data), like: data, mode: 0o600)
    }

    package static func remove(in data: String) throws {
        guard unlink(path(in: data)) == 0 || errno == ENOENT else { throw DurableFile.failure(path(in: data)) }
    }

    /// Notes that a node starts with the changed configuration, and returns the moves of members, its own first.
    @discardableResult
    package static func take(for configuration: NodeConfiguration) throws -> [MemberMove] {
        guard var pending = try read(in: configuration.dataDirectory),
            configuration.ownHost?.canonicalHost == pending.host
        else { return [] }
        if !pending.isLoaded {
            pending.isLoaded = true
            try pending.write(in: configuration.dataDirectory)
        }
        return [MemberMove(name: configuration.node, host: pending.host)] + pending.others
    }
}

extension NodeConfiguration {
    /// The host at which the other members reach this node, or else other cells. Nil without a peer listener.
    package var ownHost: String? {
        let member: CellSettings.Member? = cellMembers?.members.first { $0.name == node }
        return member?.endpoint.host ?? cluster?.peers.advertiseHost ?? cluster?.peers.listener?.host
    }
}

extension DurableFile {
    /// Replaces a file, with the owner of `model`, and by default with its permissions.
    static func write(_ bytes: [UInt8], to path: String, like model: String, mode: mode_t? = nil) throws(TextFile
        .Failure)
    {
        var status: stat = stat()
        guard stat(model, &status) == 0 else { throw failure(path) }
        try write(
            bytes,
            to: path,
            owner: geteuid() == 0 ? (status.st_uid, status.st_gid) : nil,
            mode: mode ?? status.st_mode & 0o777
        )
    }
}
