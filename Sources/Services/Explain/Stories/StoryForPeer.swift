import Authorization
import EventModel
import PeerProtocol
import Router

/// Tells another cell what became of an event that it has sent here, if the owner of the bus lets the sender know its rules.
struct StoryForPeer: VerdictAnnotation {
    private let router: EventRouter
    private let id: String
    private let path: StoryPath
    private let isAllowed: Bool

    /// The permission that lets a sender know what the rules of a bus did.
    private static let action = "events:DescribeRule"

    /// Nil for an event that nobody has put.
    init?(of event: ArrivingEvent, by path: IntakePath, router: EventRouter) {
        var id = ""
        EnvelopeMember.visitTexts(of: event.bytes, from: event.start) { member, value in
            if member == .id { id = value.text(in: event.bytes) }
            return id.isEmpty
        }
        guard router.history != nil, !id.isEmpty, id != HypotheticalEvent.noID else { return nil }
        self.router = router
        self.id = id
        self.path = StoryPath(bus: path.bus, sender: path.sender.name)
        let request = AccessRequest(
            subject: path.sender.subject,
            action: Self.action,
            resource: router.resources.bus(path.destination).resource,
            context: path.sender.context()
        )
        isAllowed = router.decider.decide(request).isAllowed
    }

    func add(to frame: VerdictFrame, completion: @escaping (VerdictFrame) -> Void) {
        guard isAllowed else {
            var frame = frame
            frame.message =
                "The owner of the bus does not tell what its rules did. Its policy would have to allow \(Self.action)."
            return completion(frame)
        }
        router.story(of: id, by: path) { story in
            var frame = frame
            // A line feed in a tenant's text must not begin a line of its own at the peer.
            let lines = story.lines.map { $0.unicodeScalars.map { $0 == "\n" ? "\\n" : String($0) }.joined() }
            frame.message = lines.joined(separator: "\n")
            completion(frame)
        }
    }
}
