import Foundation
import Replication

/// What a node's files had when it started, or what `cell/baseline.json` has recorded. It counts until the cell knows the files.
struct FirstFiles: Sendable {
    private struct Record: Decodable {
        let entries: [String: String]
    }

    var configuration: [String: String]
    /// Whether the data directory has that record, as that of a member may up to format 6.
    let isUpgraded: Bool
    let ring: String?
    let identities: [String: String]
    /// The `cellVersion` that such a member has last written into the identity file.
    let identityVersion: String?
    /// Whether the identity file is in the data directory beside a store, where earlier releases wrote it.
    let isBesideStore: Bool
    private let paths: [String]

    init(_ node: NodeConfiguration, entries: [String: String]) {
        let data: String = node.dataDirectory
        paths = [data + "/cell/baseline.json", data + "/identities.version"]
        // Without a readable record, the member is like a new one, whose files change nothing.
        let record: Record? = try? CanonicalJSON.decode(IdentityFile.read(paths[0]))
        isUpgraded = record != nil
        configuration = (record?.entries ?? entries).filter { EntryKind.isConfigured($0.key) }
        ring = record?.entries[EntryKind.ringKey]
        identities = FileSource.identities.entries(in: record?.entries ?? [:])
        identityVersion = try? TextFile.read(paths[1])
        let path: String = node.identities?.file ?? ""
        isBesideStore =
            path.hasPrefix(data + "/") && access(path, F_OK) == 0 && access(data + "/rocksdb/CURRENT", F_OK) == 0
    }

    func removeRecords() {
        for path in paths { unlink(path) }
    }
}

/// The key ring that a member has last written or submitted. Any other in its file is an edit.
struct KnownRing: Sendable {
    /// Nil until the member has seen the state of its cell.
    private var digest: String?
    /// The last revision at which the file had that ring.
    private var revision: UInt64 = 0
    private var saved: String?
    private let path: String

    init(in data: String, former: String?) {
        path = data + "/cell/ring.seen"
        let words: [Substring] = ((try? TextFile.read(path)) ?? "").split(separator: " ")
        saved = words.first.map(String.init)
        digest = saved ?? former.map(Self.digest)
        revision = words.last.flatMap { UInt64($0) } ?? 0
    }

    private static func digest(_ ring: String?) -> String {
        Data(OpenSSLDigest.sha256(Array((ring ?? "").utf8))).base64EncodedString()
    }

    func matches(_ ring: String) -> Bool { digest == Self.digest(ring) }

    mutating func note(_ ring: String?) { digest = Self.digest(ring) }

    mutating func edits(in own: String?, state: CellState) -> [StateEdit] {
        guard let own else { return [] }
        let shared: String? = state.entries[EntryKind.ringKey]
        if own == shared || digest == nil { note(shared == nil ? nil : own) }
        guard !matches(own) else {
            revision = state.revision
            return []
        }
        // Each step of a rotation keeps a key. Any other ring must be one that the cell never had.
        let isUnrelated: Bool =
            shared.map { Set(own.split(separator: "\n")).isDisjoint(with: $0.split(separator: "\n")) } ?? false
        return [StateEdit(key: EntryKind.ringKey, value: own, since: isUnrelated ? 0 : revision)]
    }

    mutating func save() throws {
        guard let digest, digest != saved else { return }
        try DurableFile.write("\(digest) \(revision)", to: path)
        saved = digest
    }
}
