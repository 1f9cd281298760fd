import EventModel
import SansIO
import StackCalls
import StackResources
import TemplateTree

/// What plans must know about retained buses and their subscribers.
extension Survey {
    private static let mostNamedSubscribers: Int = 10

    /// A bus is deleted after its policy. If a subscriber then kept it, that subscriber would have lost its access.
    func noteSubscribers(blocking bus: Entry, besides removed: [Entry], in losses: inout Losses) throws(StackError) {
        guard let arn = seen(bus)?.identity.reference else { return }
        let site: ResourceSite = inspector.site
        let found: [String]? = try readIfAllowed(bus) { () throws(CallFailure) -> [String] in
            try site.subscribers(ofBus: arn)
        }
        guard let found else {
            return losses.risks.append(
                "The subscribers of \(bus.logicalID) cannot be listed. One of somebody else would keep the bus, but without its policy. "
                    + "To avoid that, get the permission events:ListSubscribers."
            )
        }
        let known: Set<TextKey> = Set(removed.compactMap { seen($0)?.identity.reference }.map { TextKey($0) })
        let others: [String] = found.filter { !known.contains(TextKey($0)) }
        guard !others.isEmpty else { return }
        let rest: Int = others.count - Self.mostNamedSubscribers
        let names: String = others.prefix(Self.mostNamedSubscribers).joined(separator: ", ")
        let message: String =
            "\(bus.logicalID) cannot be deleted, because it has subscribers that the stack does not delete: "
            + "\(names)\(rest > 0 ? " and \(rest) more" : ""). Delete or revoke them first"
        losses.problems.append(TemplateError(line: nil, message))
    }

    /// The backlog that a subscriber skips, if an update ends the pause of an earlier template at the newest event.
    func skippedBacklog(of entry: Entry, live: LiveResource, type: any ResourceType, becoming wanted: Wanted)
        throws(StackError) -> String?
    {
        guard live.properties["State"] == "STOPPED", wanted.known["State"] != "STOPPED",
            entry.versions.contains(where: { $0.properties["State"] == "STOPPED" }),
            wanted.known["ResumePosition"] == "LATEST" || wanted.unknown.contains("ResumePosition")
        else { return nil }
        return try read(entry) { () throws(CallFailure) -> String? in
            try type.contents(of: live, at: inspector.site).map { "\($0), which the ResumePosition LATEST skips" }
        }
    }
}

extension Planner {
    var notesOnSubscribers: [String] {
        steps.filter { $0.entry.type == Activity.subscriber }.compactMap { (step: Step) -> String? in
            guard let live = step.live else { return nil }
            let id: String = step.resource.logicalID
            if live.isRevoked { return "The owner of its bus has revoked \(id), which gets no more events." }
            let filter: JSONValue? = step.goal["FilterConfiguration"]
            guard step.change != nil, filter != nil, filter != step.entry.earliest.properties["FilterConfiguration"]
            else { return nil }
            return "The new filter of \(id) also applies to the events that it has not read yet."
        }
    }

    /// Only the tags of a revoked subscriber can change.
    mutating func checkRevocation(of step: Step, becoming wanted: Wanted) {
        guard step.live?.isRevoked == true, wanted.changes(from: step.entry.earliest).contains(where: { $0 != "Tags" })
        else { return }
        problems.append(
            step.resource.error("the owner of its bus has revoked it, so it cannot change. Remove it, or rename it")
        )
    }
}
