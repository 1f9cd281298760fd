import Cluster
import EventModel
import PeerProtocol
import Router
import StorePorts

/// Sends the events of a replay to a bus of a remote cell.
///
/// They come there as if a rule of the archive's bus had sent them. The remote cell asks the policy of the bus about each.
struct ReplayForwarding {
    private let forwarder: PeerForwarder
    private let rules: IntakeRules
    private let account: AccountID
    /// An entry with what all entries have in common.
    private let model: ForwardEntry
    private let seed: UInt64

    init(_ replay: Replay, from bus: BusAddress, by forwarder: PeerForwarder, rules: IntakeRules) {
        self.forwarder = forwarder
        self.rules = rules
        let request = replay.request
        let partition = ARN.partition(of: request.archive.region)
        account = request.bus.account
        seed = replay.seed | 1
        model = ForwardEntry(
            id: DeliveryID(event: 0, target: 0),
            sourceAccount: request.archive.account,
            principal: "arn:\(partition):iam::\(request.archive.account):root",
            rule: bus.ruleARN(request.archive.rule),
            bus: request.bus.arn,
            hops: [bus.arn],
            envelope: []
        )
    }

    /// The entry for an event. An event that is sent again has the same delivery id, so that the remote cell drops it.
    func entry(for envelope: [UInt8]) -> ForwardEntry {
        let id = DeliveryID(event: Fingerprint.of(envelope), target: seed)
        return ForwardEntry(id: id, like: model, traceHeader: "", content: envelope[...])
    }

    /// Sends events, and completes when there is a verdict on each. It fails if one must be sent again.
    func send(_ entries: [ForwardEntry], _ counts: ReplayCounts, completion: @escaping StoreCompletion<ReplayCounts>) {
        guard !entries.isEmpty else { return completion(.success(counts)) }
        var counts = counts
        var (missing, fault) = (entries.count, StoreError?.none)
        forwarder.forward(entries, to: account) { [rules, model] _, result in
            switch rules.concealingMissingBus(in: result, on: model) {
            case .failure(let failure): fault = StoreError(.failed, failure.message)
            case .success(let verdict):
                switch verdict {
                case .accepted, .duplicate: break
                case .denied(let text), .loop(let text), .malformed(let text), .tooLarge(let text):
                    counts.events -= 1
                    counts.refuse(text)
                case .unknownBus:
                    counts.events -= 1
                    counts.refuse("There is no such bus.")
                case .notCovered(let text), .failed(let text), .throttled(_, let text), .target(_, let text):
                    fault = StoreError(.failed, text)
                case .notHosted, .busPending: fault = StoreError(.failed, "The remote cell has no such bus yet.")
                }
            }
            missing -= 1
            if missing == 0 { completion(fault.map { .failure($0) } ?? .success(counts)) }
        }
    }
}
