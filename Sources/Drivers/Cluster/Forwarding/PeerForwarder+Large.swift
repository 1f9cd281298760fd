import EventModel
import Membership
import PeerProtocol
import SansIO

/// The large events for one cell. They wait apart from the others and use none of their requests, so that small events pass them.
struct LargeLane {
    /// An event is large above this size, which takes 8 s at 16 kbit/s.
    static let leastBytes: Int = 16 << 10

    var queue: FairQueue<PeerForwarder.Item>
    /// The requests that have left the queue and have no result yet. Each has one event, for one or more targets.
    private(set) var inFlight: Int = 0
    /// The size of those with several targets, once they are expanded. The window of the sender does not see it.
    private(set) var expandedBytes: Int = 0
    let sender: PartSender

    init(_ limits: BatchLimits, clock: any ClockPort) {
        var limits = limits
        limits.maximumItems = 1
        queue = FairQueue(limits)
        sender = PartSender(clock: clock)
    }

    mutating func begin(_ batch: OpenBatch) {
        inFlight += 1
        if batch.count > 1 { expandedBytes += batch.expandedBytes }
    }

    mutating func end(_ batch: OpenBatch) {
        inFlight -= 1
        if batch.count > 1 { expandedBytes -= batch.expandedBytes }
    }
}

extension PeerForwarder.Lane {
    var waitingItems: Int { batcher.waitingItems + large.queue.count }

    func add(_ item: PeerForwarder.Item) -> FairQueue<PeerForwarder.Item>.Admission {
        let (account, size) = (item.entry.sourceAccount, item.entry.size)
        return size > LargeLane.leastBytes
            ? large.queue.add(item, of: account, bytes: size)
            : batcher.add(item, of: account, bytes: size, isBacklog: item.isBacklog)
    }

    /// Removes and returns the waiting events of backlogs, both small and large.
    func removeWaiting(includingNew: Bool) -> [PeerForwarder.Item] {
        var removed: [PeerForwarder.Item] = batcher.removeBacklog()
        if includingNew { removed += batcher.removeNew() }
        for item in large.queue.removeAll() {
            switch includingNew || item.isBacklog ? .refused : add(item) {
            case .taken: break
            case .evicting(let others): removed += others
            case .refused: removed.append(item)
            }
        }
        return removed
    }

    /// How slow the link is, in words; nil unless events are waiting for that reason.
    func slowness(at now: Timestamp) -> String? {
        if let text = large.sender.slowness { return text }
        guard batcher.inFlight > 0, let latest = latestResponse, latest.time >= .seconds(2),
            now - latest.at < latest.time + .seconds(60)
        else { return nil }
        return "the latest response took \(latest.time.milliseconds / 1_000) s"
    }
}

extension PeerForwarder {
    /// How slow the link to the cell of an account is, in words; nil unless events are waiting for that reason.
    package func slowness(to account: AccountID) -> String? {
        let cell = uplinks.cell(hosting: account) ?? directory.route(to: account)?.cell ?? tunnels?.cell(of: account)
        return cell.flatMap { lanes[$0] }.flatMap { slowness(of: $0) }
    }

    func slowness(of lane: Lane) -> String? {
        let limit = pacer(of: lane).flatMap {
            $0.isLimiting ? "the edge's `uplink.bytesPerSecond` limits it to \($0.bytesPerSecond) bytes a second" : nil
        }
        let texts = [limit, lane.slowness(at: clock.now)].compactMap(\.self)
        return texts.isEmpty ? nil : texts.joined(separator: "; ")
    }

    /// Starts large events, one in each request.
    func pumpLarge(_ lane: Lane) {
        while lane.large.queue.count > 0, lane.large.sender.hasRoom,
            lane.large.inFlight < settings.batches.maximumInFlight,
            lane.large.expandedBytes < settings.batches.maximumExpandedInFlight
        {
            let items = dropOutdated(dropLate(lane.large.queue.take(), lane))
            guard !items.isEmpty else { continue }
            let batch: OpenBatch = OpenBatch(items, at: clock.now, isLarge: true)
            lane.large.begin(batch)
            send(PeerRequest(lane: lane, items: items, batch: batch))
        }
    }

    /// Sends the encoded frame of a request.
    func transmit(
        _ body: [UInt8],
        of request: PeerRequest,
        to destination: Destination,
        completion: @escaping PartSender.Completion
    ) {
        let transmit: PartSender.Transmit = { [links, dialled, timeout = settings.timeout] body, isPart, completion in
            switch destination {
            case .uplink(let session):
                session.ask(body, kind: isPart ? .inquiry : .question, timeout: timeout, completion: completion)
            case .node(let node):
                let path = isPart ? PeerPath.explain : PeerPath.events
                dialled.keeper?.economy?.pacer?.charge(body.count)
                links.exchange(body, path: path, with: node.address, timeout: timeout, completion: completion)
            }
        }
        guard request.batch.isLarge, let event = request.items.first?.entry.id.event else {
            return transmit(body, false, completion)
        }
        // Each part waits for the limit of the link, so that small events pass between them.
        let paced: PartSender.Transmit = { [pacer = pacer(of: request.lane)] body, isPart, completion in
            guard let pacer else { return transmit(body, isPart, completion) }
            pacer.inTurn { transmit(body, isPart, completion) }
        }
        request.lane.large.sender.send(body, of: event, by: paced, completion: completion)
    }
}
