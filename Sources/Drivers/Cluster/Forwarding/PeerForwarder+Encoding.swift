import EventModel
import Membership
import PeerProtocol
import SansIO

/// The bytes of requests.
extension PeerForwarder {
    /// The frame of a request, in the smallest form that the node accepts and that pays on this link.
    func encode(_ request: inout PeerRequest, _ node: NodeIdentity, over session: UplinkSession?) -> [UInt8] {
        request.node = node
        table.began(node)
        request.version = table.version(node) ?? settings.versions.newest
        let entries: [ForwardEntry] = request.items.map { $0.entry }
        let organizations: [AccountID: OrganizationPlace] = organizations(of: entries.lazy.map { $0.sourceAccount })
        var body: [UInt8] = ForwardFrame.encode(
            entries,
            origin: origin,
            version: request.version,
            organizations: organizations
        )
        let isConfirmed: Bool = releases.isConfirmed(node)
        let shared: [UInt8]? = isConfirmed ? SharedFrame.encode(body, of: entries) : SharedFrame.wrap(body, of: entries)
        request.bytes = (shared ?? body).count
        // The short form of an uplink finds the copies by itself, and also knows the earlier frames.
        if !isConfirmed || session?.compacts(body) != true {
            if let shared {
                statistics.sharedBytes += UInt64(max(0, body.count - shared.count))
                body = shared
            }
            if table.takesCompressed(node), let small = compressed(body, on: request.lane) {
                body = small
            }
        }
        statistics.requests += 1
        statistics.bytes += UInt64(body.count)
        return body
    }

    private func compressed(_ frame: [UInt8], on lane: Lane) -> [UInt8]? {
        guard isCompressing(lane), let compressor, let small = ForwardFrame.compressed(frame, by: compressor) else {
            return nil
        }
        statistics.compressedRequests += 1
        statistics.bytesBeforeCompression += UInt64(frame.count)
        statistics.bytesAfterCompression += UInt64(small.count)
        return small
    }

    /// The organizations of the accounts that send events, one account for each event.
    func organizations(of accounts: some Sequence<AccountID>) -> [AccountID: OrganizationPlace] {
        var found: [AccountID: OrganizationPlace] = [:]
        var latest: AccountID?
        for account in accounts where account != latest {
            latest = account
            found[account] = organization(account)
        }
        return found
    }

    /// Whether requests to a cell are compressed now.
    func isCompressing(_ lane: Lane) -> Bool {
        switch compression {
        case .never: false
        case .always: compressor != nil
        case .auto: compressor != nil && (lane.gauge.isSlow(at: clock.now) || crossesEdgeLink(lane))
        }
    }

    /// Records what the node of a request accepts. The lane's next requests carry each body once.
    func noteForms(of answer: VerdictFrame, to request: PeerRequest) {
        if let node = request.node { table.accepts(node, compressed: answer.takesCompressed) }
        guard request.lane.large.queue.grouping == nil else { return }
        let grouping: FairQueue<Item>.Grouping = { items, requestBytes, mostBodies in
            CopyGrouping.group(items.map { $0.entry }, requestBytes: requestBytes, mostBodies: mostBodies)
        }
        request.lane.batcher.group(by: grouping)
        request.lane.large.queue.grouping = grouping
    }
}
