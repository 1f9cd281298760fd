import Foundation
import NodeSettings
import Offsite
import Replication
import RootKeys
import SansIO

/// Tries the bucket of `busbar backup enable` before the cell stores it. The leader sends it to the other members.
package struct BucketTrial: Codable, Sendable {
    package static let path: String = "/cell/v1/bucket-trial"
    /// The leader and then the others may each take this long. A command waits 30 s for its response.
    package static let limit: Duration = .seconds(10)

    /// What the cell state would have about the backup.
    private let entries: [String: String]
    /// An object that the leader has written. A directory with the same path need not be the same directory.
    private let witness: String

    init(_ state: CellState) {
        entries = state.entries.filter { [.offsite, .cell, .requires].contains(EntryKind(key: $0.key)) }
            .filter { $0.key != SettingChange.key }
        witness = "access-check/\(UInt64.random(in: .min ... .max))"
    }

    package var state: CellState { CellState(entries: entries) }

    /// On the leader. It leaves the witness, and refuses the backup of another store.
    func begin(_ settings: BucketSettings, key: StoreKey) async -> String? {
        await Self.attempt(settings) { [witness] bucket in
            _ = try Repository(bucket: bucket, key: key).hasBackup(of: .first)
            try BucketAccess.check(bucket, probe: .random(in: .min ... .max), now: .system)
            if case .directory = settings.url { try bucket.put(witness, [1]) }
        }
    }

    /// On the leader. Returns why the witness is still there.
    func end(_ settings: BucketSettings) async -> String? {
        guard case .directory = settings.url else { return nil }
        return await Self.attempt(settings) { [witness] in try $0.delete(witness) }
    }

    /// On another member.
    package func run(_ offsite: SharedOffsite, node: String) async -> SettingsChangeView.Member {
        var problem: String? = offsite.problem
        if problem == nil, let settings = offsite.settings?.bucket {
            problem = await Self.attempt(settings) { [witness] bucket in
                try BucketAccess.check(bucket, probe: .random(in: .min ... .max), now: .system)
                guard case .directory = settings.url, try bucket.get(witness) == nil else { return }
                throw SettingsRefusal("its directory is not the leader's: mount the same one on every member")
            }
        }
        return SettingsChangeView.Member(name: node, problem: problem, ownCredentials: offsite.usesOwnFile)
    }

    /// A mount can hang for good, so the work gets a thread that nothing else needs.
    private static func attempt(_ settings: BucketSettings, _ work: @escaping @Sendable (any Bucket) throws -> Void)
        async
        -> String?
    {
        guard !Isolation.isOn else { return "the node of a rehearsal opens no bucket" }
        let results = AsyncStream.makeStream(of: String?.self)
        let thread: Thread = Thread { [sink = results.continuation] in
            do {
                let bucket: any Bucket = try settings.open(attempts: 2)
                sink.onTermination = { _ in bucket.close() }
                try work(bucket)
                sink.yield(nil)
            } catch {
                sink.yield("\(error)")
            }
        }
        thread.name = "busbar-offtrial"
        thread.start()
        let silence: String = "the bucket has not responded for \(limit.components.seconds) s"
        let timer = Task { [sink = results.continuation] in
            try await Task.sleep(for: limit)
            sink.yield(silence)
        }
        defer {
            timer.cancel()
            results.continuation.finish()
        }
        for await result in results.stream { return result }
        return silence
    }
}

extension SettingsChangeView.Member {
    /// A member that has not checked its access.
    package init(_ name: String, failing problem: String) {
        self.init(name: name, problem: problem, ownCredentials: false)
    }
}
