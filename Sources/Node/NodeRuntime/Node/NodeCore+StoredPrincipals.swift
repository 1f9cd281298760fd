import Assembly
import Authorization
import EventModel
import IAM
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import Replication
import SansIO
import StorePorts

extension NIOLoopBound<NodeCore> {
    /// Tells IAM the declared users and roles that the store has. The node starts with the edits of its files and its waiting
    /// commands applied, so IAM would never see a principal that was removed while the node was stopped.
    ///
    /// `hasAllIdentities` is false if the node starts without the stored ones.
    func recallPrincipals(in data: String, hasAllIdentities: Bool, log: Logger) async throws {
        var rows: [ConfigurationEntry] = []
        for prefix in CellState.singleRows {
            rows += try await perform {
                $0.store.configuration(prefix: prefix, within: .nodeWithoutLimit, completion: $1)
            }
        }
        let earlier: EarlierPrincipals = try await NIOThreadPool.singleton.runIfActive { [rows] in
            let state = try CellState(rows: rows)
            var waiting: [IdentityCommand] = []
            do { waiting = try CommandQueue(in: data).commands().filter { !state.hasRun($0) } } catch {
                log.warning("the waiting commands cannot be read", metadata: ["reason": "\(error)"])
            }
            return EarlierPrincipals(
                stored: principals(in: Array(state.entries.keys)),
                removed: principals(in: waiting.flatMap(\.changes).filter { $0.after == nil }.map(\.key)),
                areComparable: hasAllIdentities
            )
        }
        try await eventLoop.submit { value.parts.iam.recall(earlier) }.get()
    }
}

/// The accounts, users and roles among the keys of entries.
private func principals(in keys: [String]) -> [AccountID: [PrincipalKey]] {
    var names: [AccountID: [PrincipalKey]] = [:]
    for key in keys.sorted() where [.declared, .identity].contains(EntryKind(key: key)) {
        let parts: [Substring] = key.split(separator: "/", maxSplits: 2)
        guard parts.count > 1, let account = AccountID(String(parts[1])) else { continue }
        names[account, default: []] += parts.dropFirst(2).compactMap { PrincipalKey(String($0)) }
    }
    return names
}
