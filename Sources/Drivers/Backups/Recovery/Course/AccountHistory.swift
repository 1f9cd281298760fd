import Encryption
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// The accounts of a cell at the time to which it goes back, and at the end of its backup.
///
/// Each has a digest of its access rows: IAM, tenant keys and suspensions.
package struct AccountHistory: Codable, Equatable, Sendable {
    /// Those whose data the restored store has, with the access rows that it has for them.
    package let earlier: [String: String]
    /// Those that it hosts.
    package let latest: [String: String]
    /// The access in the restored store, and at the end of the backup. Only the plan needs them, so they are not stored.
    package var restoredAccess: StoredAccess = .init()
    package var latestAccess: StoredAccess = .init()

    private enum CodingKeys: String, CodingKey {
        case earlier, latest
    }

    package init(earlier: [String: String], latest: [String: String]) {
        self.earlier = earlier
        self.latest = latest
    }
}

extension RestoreRules {
    private static let accessKeyPrefix: String = "iam-key/"
    private static let movePrefix: String = "move/"

    /// Compares two states. It changes the earlier store as a restore does.
    package func history(from store: any OfflineStore, to latest: State) throws -> AccountHistory {
        let hosted: Set<AccountID> = try latestState(of: store).accounts
        _ = try carry(latest, into: store)
        let restored: State = try latestState(of: store)
        // A cell that is removing an account at the end of a move goes on with that.
        let kept: [AccountID] = try hosted.filter { account in
            let key: String = Self.movePrefix + account.description
            return try plaintext(at: key, in: restored).flatMap { JSONObject(untrusted: $0) }?["phase"]?.string
                != "leaving"
        }
        var history = AccountHistory(
            earlier: try accessDigests(of: kept, in: restored),
            latest: try accessDigests(of: Array(latest.accounts), in: latest)
        )
        history.restoredAccess = try access(in: restored)
        history.latestAccess = try access(in: latest)
        return history
    }

    private func accessDigests(of accounts: [AccountID], in state: State) throws -> [String: String] {
        var digests: [String: [UInt8]] = Dictionary(uniqueKeysWithValues: accounts.map { ($0.description, []) })
        for key in state.rows.keys.sorted().map(\.wrappedValue)
        where restoration(of: key) == .staysLatestUnlessPurged || key.hasPrefix(Self.accessKeyPrefix) {
            guard let account: String = key.split(separator: "/").dropFirst(2).first.map(String.init),
                let former: [UInt8] = digests[account]
            else { continue }
            digests[account] = Digest.sha256(former + Array(key.utf8) + [0] + (try plaintext(at: key, in: state) ?? []))
        }
        return digests.mapValues { Hexadecimal.text($0.prefix(16)) }
    }

    private func plaintext(at key: String, in state: State) throws(StoreError) -> [UInt8]? {
        guard let stored: [UInt8] = state.rows[TextKey(key)], let reader else { return state.rows[TextKey(key)] }
        guard let bytes: [UInt8] = reader.open(stored, at: .configuration(key)) else {
            throw StoreError(.corrupt, "the row \(key) cannot be read")
        }
        return bytes
    }
}
