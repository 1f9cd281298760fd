import Authorization
import EventModel
import SansIO

/// Removes the fields that a caller may not see from the events of one response.
///
/// The policies are asked once for each distinct path. Events choose the number and the length of paths, so a path has a limit, and the decisions draw on the call's budget.
package final class FieldFilter {
    /// A path and its decision.
    private struct Node {
        var path: [UInt8]
        var isVisible: Bool
        var children: [ArraySlice<UInt8>: Int] = [:]
    }

    private struct LimitExceeded: Error {}

    /// The condition key with the path of a field, such as `detail.customer`.
    package static let key: String = "busbar:Member"
    private static let maximumPathBytes: Int = 2_048
    private static let dot: UInt8 = UInt8(ascii: ".")

    private let isVisible: (String) -> Bool
    private let work: WorkBudget
    /// The first one is the event itself.
    private var nodes: [Node] = [Node(path: [], isVisible: true)]

    /// The filter for an action that shows the events of a bus; nil if the caller may see every field.
    package init?(_ access: CallAuthorizer, _ action: String, on bus: PolicyResource) {
        if !access.hidesFields(on: bus), access.refusal(of: action, on: bus) == nil {
            return nil
        }
        work = access.work
        isVisible = { access.refusal(of: action, on: bus, conditions: [(Self.key, [$0])]) == nil }
    }

    /// The event without hidden fields; nil if it cannot be read or exceeds a limit.
    package func visible(_ event: ArraySlice<UInt8>) -> [UInt8]? {
        try? filter(JSONValue(parsing: Array(event)), below: 0).bytes
    }

    /// Whether the caller may see a path and all fields that contain it.
    package func allows(path: [UInt8]) -> Bool { (try? descend(path, from: 0)) != nil }

    /// Parsing has bounded the recursion.
    private func filter(_ value: JSONValue, below node: Int) throws -> JSONValue {
        if let list = value.array { return .array(try list.map { try filter($0, below: node) }) }
        guard let object = value.object else { return value }
        var kept = JSONObject()
        for member in object.members {
            guard let child = try descend(Array(member.key.utf8), from: node) else { continue }
            kept.members.append(JSONObject.Member(key: member.key, value: try filter(member.value, below: child)))
        }
        return .object(kept)
    }

    /// The node of a key; nil if it is hidden. A key with dots is the same path as nested keys.
    private func descend(_ key: [UInt8], from start: Int) throws -> Int? {
        guard nodes[start].path.count + key.count < Self.maximumPathBytes else { throw LimitExceeded() }
        var node = start
        for part in key.split(separator: Self.dot, omittingEmptySubsequences: false) {
            node = try nodes[node].children[part] ?? add(part, to: node)
            guard nodes[node].isVisible else { return nil }
        }
        return node
    }

    private func add(_ part: ArraySlice<UInt8>, to parent: Int) throws -> Int {
        let path = parent == 0 ? Array(part) : nodes[parent].path + [Self.dot] + part
        let isVisible = isVisible(String(decoding: path, as: UTF8.self))
        guard !work.isExhausted else { throw LimitExceeded() }
        let node = nodes.count
        nodes.append(Node(path: path, isVisible: isVisible))
        nodes[parent].children[part] = node
        return node
    }
}
