import Cluster
import Enrollment
import EventModel
import SansIO

extension EdgeListing {
    init(
        records: [EdgeRecord],
        contacts: [String: EdgeContact],
        uplinks: [(node: NodeIdentity, accounts: [AccountID])],
        clones: [EdgeClones],
        signer: EdgeSigner?,
        waiting: [AccountID: UInt64],
        now: Timestamp
    ) {
        let enrolled = Dictionary(records.map { ($0.uri, $0) }) { first, _ in first }
        let connected = Dictionary(uplinks.map { ($0.node.uri, $0.accounts.map(\.description)) }) { first, _ in first }
        let cloned = Dictionary(clones.map { ($0.node.uri, $0) }) { first, _ in first }
        time = now.milliseconds
        edges = Set(enrolled.keys).union(contacts.keys).union(connected.keys).union(cloned.keys).sorted().map { uri in
            let (record, contact) = (enrolled[uri], contacts[uri] ?? enrolled[uri]?.contact)
            let accounts = record?.accounts ?? connected[uri] ?? []
            let expires = record?.expiry(after: contact) ?? contact?.expires
            return Edge(
                name: NodeIdentity(uri: uri)?.node ?? uri,
                node: uri,
                accounts: accounts,
                state: State(
                    isRevoked: record?.revoked != nil,
                    isConnected: connected[uri] != nil,
                    expires: expires,
                    now: now
                ),
                isEnrolled: record != nil,
                version: contact?.version,
                backlog: contact?.backlog,
                waiting: accounts.compactMap { AccountID($0) }.reduce(0) { $0 + Int(clamping: waiting[$1] ?? 0) },
                lastContact: contact?.time,
                expires: expires,
                trust: record.flatMap { signer?.trust(of: $0) },
                clones: cloned[uri]?.others,
                keptAddress: cloned[uri]?.kept
            )
        }
    }
}

extension EdgeListing.State {
    init(isRevoked: Bool, isConnected: Bool, expires: Int64?, now: Timestamp) {
        self = isRevoked ? .revoked : isConnected ? .connected : expires ?? .max < now.milliseconds ? .expired : .away
    }
}

extension EdgeRecord {
    /// When the certificate in use expires. A later report shows whether the edge could install the latest one.
    func expiry(after contact: EdgeContact?) -> Int64 {
        contact.flatMap { $0.time > issued ? min($0.expires, expires) : nil } ?? expires
    }
}
