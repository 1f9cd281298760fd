import Authorization
import EventModel
import SansIO

/// An event that a service of this cell sends to an account by itself.
public struct AnnouncedEvent {
    /// `source`, such as `aws.events`.
    public var source: String
    /// `detail-type`
    public var detailType: String
    /// `detail`
    public var detail: JSONObject
    /// `time`
    public var time: Timestamp
    /// `resources`
    package var resources: [String] = []

    /// Creates an event.
    public init(source: String, detailType: String, detail: JSONObject, time: Timestamp) {
        self.source = source
        self.detailType = detailType
        self.detail = detail
        self.time = time
    }
}

extension EventRouter {
    /// Puts an event of a service to the default bus of an account, whatever the policy of the bus. An event that no rule
    /// matches leaves no trace, and one that the bus cannot take now is lost.
    public func announce(_ event: AnnouncedEvent, to account: AccountID, region: String) {
        announce(event, on: BusAddress(region: region, account: account, name: BusAddress.defaultName), only: nil) {
            _ in
        }
    }

    /// The same for some rules of a bus. Completes with false if the bus cannot take the event now.
    package func announce(
        _ event: AnnouncedEvent,
        on bus: BusAddress,
        only rules: Set<String>?,
        completion: @escaping (Bool) -> Void
    ) {
        let account: AccountID = bus.account
        guard !context.isDraining, intake.hasRoomOnWayToDisk(), catalog.state.accounts.contains(account) else {
            return completion(false)
        }
        guard let matcher = catalog.matcher(bus), matcher.hasRules else { return completion(true) }
        let head = StoredEvent.head(traceHeader: "")
        let id = EventID.make(using: &context.generator)
        let envelope = EventEnvelope(
            id: id,
            detailType: event.detailType,
            source: event.source,
            account: account,
            time: event.time,
            region: bus.region,
            resources: event.resources
        )
        guard let bytes = try? envelope.bytes(detail: JSONValue.object(event.detail).bytes, after: head),
            matcher.match(bytes, from: head.count, only: rules, work: context.work(of: account)).matchedRules > 0
        else { return completion(true) }
        let root = "arn:aws:iam::\(account):root"
        let sender = EventSender(
            subject: .principal(arn: root, account: account),
            name: root,
            isRule: false,
            isRoot: true,
            origin: .node(in: bus.region)
        )
        let path = IntakePath(to: bus, by: sender)
        path.asksPolicies = false
        path.isFromNode = true
        path.rules = rules
        var batch = IntakeBatch(now: context.clock.now, capacity: 1)
        if case .refused = intake.take(ArrivingEvent(bytes: bytes, start: head.count, id: id), by: path, into: &batch) {
            return completion(false)
        }
        intake.append(batch) { result in
            guard case .success = result else { return completion(false) }
            completion(true)
        }
    }
}
