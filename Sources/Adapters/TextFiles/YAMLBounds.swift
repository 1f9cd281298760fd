import CYaml
import EventModel
import SansIO

/// Measures a YAML text with its aliases before a tree is built. Yams hashes keys and frees nodes recursively, so a few hundred bytes
/// of aliases could keep it busy for hours, and a long chain of them would overflow the stack. It also finds the
/// runs of ``CombiningMarks`` that would take quadratic time.
package struct YAMLBounds {
    /// What a text may expand to.
    package struct Limits {
        let bytes: Int
        let values: Int
        let depth: Int

        package init(bytes: Int, values: Int = .max, depth: Int) {
            self.bytes = bytes
            self.values = values
            self.depth = depth
        }

        /// For a text that may have any size. Only aliases exceed its bytes and values.
        init(for text: String) {
            self.init(
                bytes: max(256 << 20, 2 * text.utf8.count),
                values: max(2_000_000, 2 * text.utf8.count),
                depth: 128
            )
        }
    }

    package struct Excess: Error, Equatable {
        package let line: Int
        package let message: String
    }

    private struct Extent {
        var bytes: Int
        var values: Int = 1
        var depth: Int
    }

    /// A list or a mapping whose end has not been read.
    private struct Open {
        var anchor: String?
        var bytesBefore: Int
        var valuesBefore: Int
        var depthBelow: Int
    }

    private let limits: Limits
    private var bytes: Int = 0
    private var values: Int = 0
    private var open: [Open] = []
    private var anchors: [String: Extent] = [:]

    /// Checks the text up to its first syntax error, which it leaves to the parser.
    static func check(_ text: String, within limits: Limits) throws(Excess) {
        var bounds: YAMLBounds = YAMLBounds(limits)
        // The parser keeps pointers to its input and to itself.
        let input: UnsafeMutablePointer<UInt8> = .allocate(capacity: text.utf8.count + 1)
        input.initialize(from: Array(text.utf8), count: text.utf8.count)
        let parser: UnsafeMutablePointer<yaml_parser_t> = .allocate(capacity: 1)
        let isReady: Bool = yaml_parser_initialize(parser) == 1
        precondition(isReady, "libyaml fails only without memory")
        defer {
            yaml_parser_delete(parser)
            parser.deallocate()
            input.deallocate()
        }
        yaml_parser_set_input_string(parser, input, text.utf8.count)
        while true {
            var event: yaml_event_t = yaml_event_t()
            guard yaml_parser_parse(parser, &event) == 1 else {
                // The scanner reads ahead of the events, so a run of brackets reaches libyaml's own limit first.
                guard parser.pointee.flow_level > limits.depth else { return }
                throw bounds.tooDeep(line: Int(parser.pointee.mark.line) + 1)
            }
            defer { yaml_event_delete(&event) }
            if event.type == YAML_STREAM_END_EVENT { return }
            try bounds.count(event)
        }
    }

    private init(_ limits: Limits) { self.limits = limits }

    private mutating func count(_ event: yaml_event_t) throws(Excess) {
        let line: Int = Int(event.start_mark.line) + 1
        switch event.type {
        case YAML_SCALAR_EVENT:
            guard !Self.hasExcessMarks(event) else {
                throw Excess(line: line, message: "a key or a value has \(CombiningMarks.excess)")
            }
            let extent: Extent = Extent(bytes: max(1, Int(event.data.scalar.length)), depth: 1)
            try add(extent, line: line)
            finish(extent, anchor: Self.name(event.data.scalar.anchor))
        case YAML_ALIAS_EVENT:
            guard let name = Self.name(event.data.alias.anchor), let extent = anchors[name] else { return }
            try add(extent, line: line)
            finish(extent, anchor: nil)
        case YAML_SEQUENCE_START_EVENT, YAML_MAPPING_START_EVENT:
            let isList: Bool = event.type == YAML_SEQUENCE_START_EVENT
            let anchor: String? = Self.name(isList ? event.data.sequence_start.anchor : event.data.mapping_start.anchor)
            let opened: Open = Open(anchor: anchor, bytesBefore: bytes, valuesBefore: values, depthBelow: 0)
            try add(Extent(bytes: 1, depth: 1), line: line)
            open.append(opened)
        case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT:
            let closed: Open = open.removeLast()
            let extent: Extent = Extent(
                bytes: bytes - closed.bytesBefore,
                values: values - closed.valuesBefore,
                depth: closed.depthBelow + 1
            )
            finish(extent, anchor: closed.anchor)
        default: break
        }
    }

    private mutating func add(_ extent: Extent, line: Int) throws(Excess) {
        bytes += extent.bytes
        values += extent.values
        guard bytes <= limits.bytes, values <= limits.values else {
            let limit: String = bytes > limits.bytes ? "\(limits.bytes) bytes" : "\(limits.values) values"
            throw Excess(
                line: line,
                message: "\(anchors.isEmpty ? "" : "with its aliases, ")the file has more than \(limit)"
            )
        }
        guard open.count + extent.depth <= limits.depth else { throw tooDeep(line: line) }
    }

    private func tooDeep(line: Int) -> Excess {
        Excess(line: line, message: "values are nested more than \(limits.depth) levels deep")
    }

    private mutating func finish(_ extent: Extent, anchor: String?) {
        if let anchor { anchors[anchor] = extent }
        guard let last = open.indices.last else { return }
        open[last].depthBelow = max(open[last].depthBelow, extent.depth)
    }

    /// The parser has resolved the escapes of YAML. Those of JSON count too, because a value may be a policy or a pattern.
    private static func hasExcessMarks(_ event: yaml_event_t) -> Bool {
        let length: Int = Int(event.data.scalar.length)
        guard length > CombiningMarks.safeBytes else { return false }
        let bytes: [UInt8] = Array(UnsafeMutableBufferPointer<UInt8>(start: event.data.scalar.value, count: length))
        return CombiningMarks.exceedLimit(inJSON: bytes.span)
    }

    private static func name(_ anchor: UnsafeMutablePointer<UInt8>?) -> String? { anchor.map { String(cString: $0) } }
}
