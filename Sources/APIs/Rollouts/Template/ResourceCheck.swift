import AWSWire
import Brokers
import EventModel
import EventsAPI
import Queues
import QueuesAPI
import RuleCatalog
import SourcesAPI
import Webhooks

/// Runs the checks of a resource's operations, and finds the line of what they refuse.
enum ResourceCheck {
    /// Bounds the search for a line.
    private static let maximumAttempts: Int = 100
    /// The operations repeat the value that they refuse.
    private static let maximumMessageCharacters: Int = 600

    /// `render` makes the resource of a changed entry.
    static func check(_ resource: DesiredResource, entry: TemplateNode, render: (TemplateNode) -> DesiredResource?)
        throws(TemplateError)
    {
        let subject = "\(resource.kind.rawValue) \(resource.path.prefix(128))"
        if var text = fault(in: resource) {
            let line = line(of: text, in: entry, name: resource.kind.shape.nameField) { render($0).map(fault) ?? text }
            let half = maximumMessageCharacters / 2
            if text.count > maximumMessageCharacters { text = "\(text.prefix(half))...\(text.suffix(half))" }
            throw TemplateError(line: line, "\(subject): \(text)")
        }
        let triggers = ["EventPattern", "ScheduleExpression"].compactMap { resource.fields[$0]?.string }
        if resource.kind == .rule, triggers.allSatisfy(\.isEmpty) {
            throw entry.error("\(subject) needs EventPattern or ScheduleExpression")
        }
    }

    private static func fault(in resource: DesiredResource) -> String? {
        let busName = resource.fields["EventBusName"]?.string ?? resource.name
        let bus = BusAddress(region: resource.region, account: resource.account, name: busName)
        do throws(AWSError) {
            switch resource.kind {
            case .bus: try EventService.check(bus: resource.fields, at: bus)
            case .queue: try check(queue: resource.fields)
            case .destination: try check(destination: resource.fields)
            case .rule: try EventService.check(rule: resource.fields, on: bus)
            case .source: try check(source: resource)
            }
            return nil
        } catch {
            return error.message + (error.reason.map { " (\($0))" } ?? "")
        }
    }

    private static func check(queue fields: JSONObject) throws(AWSError) {
        // No rule can send to a pull queue, and an edge could not follow a change of the tag.
        guard fields["tags"]?.object?[QueueAttributes.pullTag] == nil else {
            throw .validation("A template has no subscribers, so it cannot have the tag \(QueueAttributes.pullTag).")
        }
        try QueueService.check(newQueue: fields)
    }

    private static func check(source: DesiredResource) throws(AWSError) {
        var input = ConstraintChecker(source.fields)
        _ = input.string("Name", length: 1...64, pattern: .name)
        _ = input.string("EventBusName", length: 1...1_600, pattern: .ownBusNameOrARN)
        let kind = input.string("Kind", required: true, oneOf: SourceService.kinds)
        let settings = input.object("Settings") ?? [:]
        let access = BrokerAccess.Change(&input)
        try input.finish()
        guard source.name != ".", source.name != ".." else {
            throw .validation("The name \(source.name) cannot be part of a URL.")
        }
        guard let kind = kind.flatMap(SourceDefinition.Kind.init) else {
            guard source.fields["Secret"] == nil else {
                throw .validation("The kind mqtt has Password, and no Secret.")
            }
            let checked: BrokerSourceSettings
            do { checked = try BrokerSourceSettings(settings, name: source.name) } catch {
                throw .validation(error.message)
            }
            if let problem = access.dialect.flatMap(checked.problem(at:)) { throw .validation(problem) }
            return try check(access)
        }
        if let field = ResourceShape.brokerFields.first(where: { source.fields[$0] != nil }) {
            throw .validation("Only the kind mqtt has \(field).")
        }
        do { _ = try SourceDefinition(kind, name: source.name, settings: settings) } catch {
            throw .validation(error.message)
        }
    }

    private static func check(destination fields: JSONObject) throws(AWSError) {
        var input = ConstraintChecker(fields)
        _ = input.string("Name", length: 1...64, pattern: .name)
        let change = DestinationCatalog.Change(&input, isCreation: false)
        try input.finish()
        try check(change.access)
        // A missing topic is reported last, so that the search for a line does not blame it for another field's fault.
        do { _ = try TopicTemplate(change.topic ?? "") } catch { throw .validation(error.message) }
    }

    private static func check(_ access: BrokerAccess.Change) throws(AWSError) {
        if let problem = access.problem { throw .validation(problem) }
    }

    /// The operations know no lines. So this descends into the part without which the fault is gone, or else into the only part
    /// without which it is another one.
    private static func line(of fault: String, in entry: TemplateNode, name: String, check: (TemplateNode) -> String?)
        -> Int
    {
        var (node, path, attempts): (TemplateNode, [Int], Int) = (entry, [], 0)
        while true {
            let parts = node.children.indices.filter { !path.isEmpty || node.members?[$0].key != name }
            attempts += parts.count
            guard attempts <= maximumAttempts else { return node.line }
            let results = parts.map { (index: $0, fault: check(entry.removing(at: (path + [$0])[...]))) }
            let changing = results.filter { $0.fault != fault }
            guard let part = changing.last(where: { $0.fault == nil }) ?? (changing.count == 1 ? changing[0] : nil)
            else { return node.line }
            (node, path) = (node.children[part.index], path + [part.index])
        }
    }
}

extension TemplateNode {
    /// Without the part at a path of indices.
    fileprivate func removing(at path: ArraySlice<Int>) -> TemplateNode {
        guard let index = path.first else { return self }
        let changed = path.count == 1 ? [] : [children[index].removing(at: path.dropFirst())]
        guard var members else {
            return TemplateNode(line: line, .list(children[..<index] + changed + children[(index + 1)...]))
        }
        members.replaceSubrange(index...index, with: changed.map { Member(key: members[index].key, value: $0) })
        return TemplateNode(line: line, .mapping(members))
    }
}
