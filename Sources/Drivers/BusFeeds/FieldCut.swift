import AccessPolicy
import EventModel
import RetainedModel
import SansIO

/// Removes from events what one condition on `busbar:Member` withholds.
///
/// A key is judged by its decoded text, each time that it occurs. A key with dots is the same path as nested keys, and the
/// elements of an array have the path of the array.
final class FieldCut {
    private enum Sight {
        case hidden
        /// An object or an array there stays if something in it does.
        case unlisted
        /// An object or an array there stays in any case, because listed fields lie below it.
        case passage
        case shown
    }

    private struct Node {
        let path: [UInt8]
        let sight: Sight
        var children: [ArraySlice<UInt8>: Int] = [:]
    }

    /// An object or an array that has begun.
    private struct Level {
        let node: Int
        /// Where its member begins in the output, and where its content does.
        let start: Int
        let content: Int
        let staysEmpty: Bool
    }

    private struct Undecided: Error {}

    private static let metadataName: [UInt8] = Array("@metadata".utf8)
    private static let groupName: [UInt8] = Array("@group".utf8)
    /// The members without which an envelope is none. `SystemMetadata` repeats most of them.
    private static let frame: [[UInt8]] = ["version", "id", "detail-type", "source", "account", "time", "region"].map {
        Array($0.utf8)
    }
    /// The other members of an envelope. They can only be emptied.
    private static let contents: [[UInt8]] = [Array("detail".utf8), Array("resources".utf8)]
    private static let keptBytes: Int = 64 << 10
    private static let stepsPerByte: Int = 8
    private static let dot: UInt8 = UInt8(ascii: ".")

    private let fields: EventLimit.Fields
    /// The paths that have occurred. The first is the data itself.
    private var nodes: [Node]
    private var nodeBytes: Int = 0
    private let hidesFrame: Bool

    init(_ fields: EventLimit.Fields) {
        self.fields = fields
        nodes = [Node(path: [], sight: fields.isNegated ? .passage : .shown)]
        hidesFrame = !fields.isNegated && Self.frame.contains(where: fields.lists)
    }

    func view(of event: RetainedEvent, work: WorkBudget) -> EventView {
        guard let document = event.document, !(hidesFrame && document.hasEnvelope) else { return .withheld }
        // Data that is not JSON is a string here. Like any single value, it has no fields to tell apart.
        let first: UInt8? = document.data.first { $0 > UInt8(ascii: " ") }
        guard first == UInt8(ascii: "{") || first == UInt8(ascii: "[") else { return .withheld }
        let budget: WorkBudget = work.successor()
        defer {
            work.charge(budget.spent + Self.stepsPerByte * event.stored.count)
            if nodeBytes > Self.keptBytes { (nodes, nodeBytes) = ([Node(path: [], sight: nodes[0].sight)], 0) }
        }
        var output: [UInt8] = Array(event.stored[..<document.systemMetadata.startIndex])
        output.reserveCapacity(event.stored.count)
        do {
            let showsGroup: Bool = nodes[try descend(Self.groupName, from: 0, budget)].sight == .shown
            try Self.copy(system: document.systemMetadata, withGroup: showsGroup, to: &output)
            output += event.stored[document.systemMetadata.endIndex..<document.metadata.startIndex]
            let metadata: Int = try descend(Self.metadataName, from: 0, budget)
            try copy(document.metadata, at: metadata, isEnvelope: false, to: &output, budget)
            output += event.stored[document.metadata.endIndex..<document.data.startIndex]
            try copy(document.data, at: 0, isEnvelope: document.hasEnvelope, to: &output, budget)
        } catch {
            return .undecided
        }
        output.append(UInt8(ascii: "}"))
        return .shown(RetainedEvent(sequence: event.sequence, time: event.time, stored: output))
    }

    /// Publishers often make the ID for deduplication from the content, so it never stays.
    private static func copy(system: ArraySlice<UInt8>, withGroup: Bool, to output: inout [UInt8]) throws(JSONError) {
        var reader: JSONReader = JSONReader(Array(system))
        var end: Int = try reader.next().end
        while case let key = try reader.next(), key.kind == .key {
            let name: ArraySlice<UInt8> = reader.bytes[key.range]
            let isGroup: Bool = name.elementsEqual(RetainedDocument.Field.group.rawValue.utf8)
            // These two come last.
            if isGroup && !withGroup || name.elementsEqual(RetainedDocument.Field.deduplicationID.rawValue.utf8) {
                break
            }
            end = try reader.next().end + 1
        }
        output += reader.bytes[..<end]
        output.append(UInt8(ascii: "}"))
    }

    /// Copies what is visible of an object or an array. It leaves no white space, and so no trace of what is missing.
    private func copy(
        _ text: ArraySlice<UInt8>,
        at root: Int,
        isEnvelope: Bool,
        to output: inout [UInt8],
        _ work: WorkBudget
    ) throws {
        var reader: JSONReader = JSONReader(Array(text))
        Self.append(try reader.next(), of: reader.bytes, to: &output)
        var levels: [Level] = [Level(node: root, start: output.count, content: output.count, staysEmpty: true)]
        while let parent = levels.last {
            let token: JSONToken = try reader.next()
            if token.kind == .objectEnd || token.kind == .arrayEnd {
                levels.removeLast()
                if parent.staysEmpty || output.count > parent.content {
                    Self.append(token, of: reader.bytes, to: &output)
                } else {
                    output.removeLast(output.count - parent.start)
                }
                continue
            }
            let key: [UInt8]? = token.kind == .key ? JSONStrings.utf8(reader.bytes, token) : nil
            let value: JSONToken = key == nil ? token : try reader.next()
            let isContainer: Bool = value.kind == .objectStart || value.kind == .arrayStart
            let node: Int = try key.map { try descend($0, from: parent.node, work) } ?? parent.node
            let isOfEnvelope: Bool = isEnvelope && levels.count == 1
            let isFixed: Bool = isOfEnvelope && (isContainer ? Self.contents : Self.frame).contains(key ?? [])
            let sight: Sight = nodes[node].sight
            guard isFixed || sight == .shown || isContainer && sight != .hidden else {
                try reader.skip(value)
                continue
            }
            let start: Int = output.count
            if start > parent.content { output.append(UInt8(ascii: ",")) }
            if key != nil {
                Self.append(token, of: reader.bytes, to: &output)
                output.append(UInt8(ascii: ":"))
            }
            Self.append(value, of: reader.bytes, to: &output)
            guard isContainer else { continue }
            let staysEmpty: Bool = isFixed || sight != .unlisted
            levels.append(Level(node: node, start: start, content: output.count, staysEmpty: staysEmpty))
        }
    }

    private static func append(_ token: JSONToken, of bytes: [UInt8], to output: inout [UInt8]) {
        let quotes: Int = token.kind == .string || token.kind == .key ? 1 : 0
        output += bytes[(token.start - quotes)..<(token.end + quotes)]
    }

    /// The node of a key, or that of the hidden field in which it lies.
    private func descend(_ key: [UInt8], from start: Int, _ work: WorkBudget) throws(Undecided) -> Int {
        if let known = nodes[start].children[key[...]] { return known }
        var node: Int = start
        for part in key.split(separator: Self.dot, omittingEmptySubsequences: false) {
            guard nodes[node].sight != .hidden else { break }
            if let known = nodes[node].children[part] { node = known } else { node = try add(part, to: node, work) }
        }
        return node
    }

    private func add(_ part: ArraySlice<UInt8>, to parent: Int, _ work: WorkBudget) throws(Undecided) -> Int {
        let path: [UInt8] = parent == 0 ? Array(part) : nodes[parent].path + [Self.dot] + part
        let bytes: Int = 2 * path.count + 128
        guard work.spend(2 * bytes + fields.count * (path.count / 4 + 4)) else { throw Undecided() }
        let sight: Sight =
            switch (fields.isNegated, fields.lists(path)) {
            case (false, true): .hidden
            case (false, false), (true, true): .shown
            case (true, false): fields.leads(through: path) ? .passage : .unlisted
            }
        nodes[parent].children[Array(part)[...]] = nodes.count
        nodes.append(Node(path: path, sight: sight))
        nodeBytes += bytes
        return nodes.count - 1
    }
}
