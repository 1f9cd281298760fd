import EventModel
import SansIO
import TemplateTree

/// Collects what the transform generates and finds, and bounds its size.
final class ServerlessOutput {
    /// `Globals` and logical ids are copied many times, so a small template could otherwise fill the memory.
    static let maximumBytes: Int = 16 << 20
    private static let maximumIDLength: Int = 255
    private static let bytesOfValue: Int = 16

    private(set) var resources: [TemplateNode.Member] = []
    private(set) var generatedConditions: [TemplateNode.Member] = []
    private(set) var errors: [TemplateError] = []
    private(set) var unsupported: [TemplateError] = []
    var references: ServerlessReferences = ServerlessReferences()

    private var resourcesByID: [TextKey: TemplateNode] = [:]
    private var conditionsByName: [TextKey: TemplateNode] = [:]
    /// Every function finds the problems of `Globals` again.
    private var reported: Set<TextKey> = []
    private var bytes: Int = 0

    init(conditions: [TemplateNode.Member]) {
        for condition in conditions { conditionsByName[TextKey(condition.key)] = condition.value }
    }

    var isFull: Bool { bytes > Self.maximumBytes }

    /// A name of the template, short enough for a message.
    static func shown(_ name: String) -> String { String(decoding: name.utf8.prefix(maximumIDLength), as: UTF8.self) }

    func refuse(_ node: TemplateNode, _ message: String) {
        if isNew(node.error(message)) { errors.append(node.error(message)) }
    }

    func leaveOut(_ node: TemplateNode, _ message: String) {
        if isNew(node.error(message)) { unsupported.append(node.error(message)) }
    }

    /// Refuses an id that is too long, before others are made of it.
    func accepts(id: String, of node: TemplateNode) -> Bool {
        if id.utf8.count <= Self.maximumIDLength { return true }
        refuse(node, "A logical id has at most \(Self.maximumIDLength) characters, also one that SAM generates")
        return false
    }

    /// Claims the ids of the resources that the template declares itself.
    func reserve(_ declared: [TemplateNode.Member]) {
        for resource in declared { resourcesByID[TextKey(resource.key)] = resource.value }
    }

    func keep(_ id: String, _ resource: TemplateNode) { resources.append(.init(key: id, value: resource)) }

    func hasResource(_ id: String) -> Bool { resourcesByID[TextKey(id)] != nil }

    func add(_ id: String, _ resource: TemplateNode) {
        charge(resource)
        guard !isFull else { return }
        guard resourcesByID.updateValue(resource, forKey: TextKey(id)) == nil else {
            return refuse(resource, "SAM generates the logical id \(Self.shown(id)), which another resource has")
        }
        keep(id, resource)
    }

    /// Returns the name.
    func addCondition(_ name: String, _ definition: TemplateNode) -> String {
        charge(definition)
        guard let existing = conditionsByName[TextKey(name)] else {
            conditionsByName[TextKey(name)] = definition
            generatedConditions.append(.init(key: name, value: definition))
            return name
        }
        if existing.value != definition.value {
            refuse(definition, "SAM generates the condition \(Self.shown(name)), which is defined differently")
        }
        return name
    }

    /// Counts a copy of `node`.
    func charge(_ node: TemplateNode) {
        guard !isFull else { return }
        bytes += Self.size(of: node)
        if isFull { refuse(node, "The functions expand to more than \(Self.maximumBytes >> 20) MiB") }
    }

    private func isNew(_ problem: TemplateError) -> Bool { reported.insert(TextKey(problem.description)).inserted }

    private static func size(of node: TemplateNode) -> Int {
        switch node.content {
        case .scalar: bytesOfValue + (node.text?.utf8.count ?? 0)
        case .list(let elements): elements.reduce(bytesOfValue) { $0 + size(of: $1) }
        case .mapping(let members): members.reduce(bytesOfValue) { $0 + $1.key.utf8.count + size(of: $1.value) }
        }
    }
}
