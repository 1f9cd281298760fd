import EventModel
import SansIO

/// The fields of a number of events, with their types and how often each is present.
package struct EventShape: Sendable {
    /// One step of the way to a field.
    package enum Step: Hashable, Sendable {
        case key(TextKey)
        /// All keys of an object that look like data.
        case anyKey
        /// All elements of an array.
        case element
    }

    package struct Field: Sendable {
        package let steps: [Step]
        package let types: FieldTypes
        /// How many events have it.
        package let events: Int
        package let lastSeen: Timestamp
        package let examples: [JSONValue]

        /// Such as `detail.items[].sku` or `detail.prices.*`.
        package var name: String {
            steps.enumerated().map { index, step in
                switch step {
                case .key(let key): (index == 0 ? "" : ".") + key.text
                case .anyKey: index == 0 ? "*" : ".*"
                case .element: "[]"
                }
            }.joined()
        }

        /// The keys with which a pattern names it; nil if one of them varies.
        package var keys: [String]? {
            steps.contains(.anyKey) ? nil : steps.compactMap { if case .key(let key) = $0 { key.text } else { nil } }
        }
    }

    struct Node: Sendable {
        /// Its place among the fields, which are listed as they first appeared.
        var rank: Int
        var types: FieldTypes = []
        var events: Int = 0
        /// The values that it had, and how many of them were objects. They differ from `events` within arrays.
        var values: Int = 0
        var objects: Int = 0
        var lastEvent: Int = 0
        var lastSeen: Timestamp
        var examples: [JSONValue] = []
        var children: [Step: Node] = [:]

        var sortedChildren: [(key: Step, value: Node)] { children.sorted { $0.value.rank < $1.value.rank } }
    }

    package static let maximumFields: Int = 500
    package static let maximumDepth: Int = 16
    private static let maximumElements: Int = 100
    private static let maximumExamples: Int = 3
    private static let maximumExampleBytes: Int = 100

    package private(set) var events: Int = 0
    package private(set) var fieldCount: Int = 0
    /// Whether fields are left out because of the limits.
    package private(set) var isPartial: Bool = false
    private(set) var root: Node?
    private let keepsExamples: Bool

    /// Without examples, a shape has nothing of an event but its keys.
    package init(keepsExamples: Bool) { self.keepsExamples = keepsExamples }

    /// Adds an event. It gets at most `room` new fields.
    package mutating func add(_ event: JSONValue, at time: Timestamp, room: Int = maximumFields) {
        events += 1
        var node: Node = root.take() ?? Node(rank: 0, lastSeen: time)
        add(event, to: &node, at: time, depth: 0, limit: min(Self.maximumFields, fieldCount + room))
        root = node
    }

    private mutating func add(_ value: JSONValue, to node: inout Node, at time: Timestamp, depth: Int, limit: Int) {
        node.types.formUnion(FieldTypes(of: value))
        node.values += 1
        if node.lastEvent != events { (node.lastEvent, node.events) = (events, node.events + 1) }
        node.lastSeen = max(node.lastSeen, time)
        let parts: [(Step, JSONValue)]
        switch value {
        case .object(let object):
            node.objects += 1
            parts = object.members.map { (DataKeys.looksLikeData($0.key) ? .anyKey : .key(TextKey($0.key)), $0.value) }
        case .array(let elements): parts = elements.prefix(Self.maximumElements).map { (.element, $0) }
        default: return noteExample(value, in: &node)
        }
        for (step, part) in parts {
            if node.children[step] == nil {
                guard fieldCount < limit, depth < Self.maximumDepth else {
                    isPartial = true
                    continue
                }
                fieldCount += 1
            }
            let new: Node = Node(rank: fieldCount, lastSeen: time)
            add(part, to: &node.children[step, default: new], at: time, depth: depth + 1, limit: limit)
        }
    }

    private func noteExample(_ value: JSONValue, in node: inout Node) {
        guard keepsExamples, node.examples.count < Self.maximumExamples, !node.examples.contains(value),
            (value.string?.utf8.count ?? value.bytes.count) <= Self.maximumExampleBytes
        else { return }
        node.examples.append(value)
    }

    /// The shape of the events of both.
    package func merging(_ other: EventShape) -> EventShape {
        guard var node = root else { return other }
        var merged: EventShape = self
        merged.events += other.events
        merged.isPartial = isPartial || other.isPartial
        if let added = other.root { merged.merge(added, into: &node) }
        merged.root = node
        return merged
    }

    private mutating func merge(_ other: Node, into node: inout Node) {
        node.types.formUnion(other.types)
        node.events += other.events
        node.values += other.values
        node.objects += other.objects
        node.lastSeen = max(node.lastSeen, other.lastSeen)
        for example in other.examples { noteExample(example, in: &node) }
        for (step, child) in other.sortedChildren {
            if node.children[step] == nil { fieldCount += 1 }
            let new: Node = Node(rank: fieldCount, lastSeen: child.lastSeen)
            merge(child, into: &node.children[step, default: new])
        }
    }

    /// All fields, each before those below it.
    package var fields: [Field] { root.map { Self.fields(below: $0, at: []) } ?? [] }

    private static func fields(below node: Node, at steps: [Step]) -> [Field] {
        node.sortedChildren.flatMap { step, child -> [Field] in
            let field: Field = Field(
                steps: steps + [step],
                types: child.types,
                events: child.events,
                lastSeen: child.lastSeen,
                examples: child.examples
            )
            return [field] + fields(below: child, at: field.steps)
        }
    }
}
